// Decides which tables a statement in the binary log may have changed. It parses no definitions:
// whatever it does not understand is copied.

/** A table that has changed in a way for which the log has no keys. */
export interface LogGap {
  readonly table: string;
  /** `altered` and `dropped` outdate the table's description. */
  readonly kind: 'written' | 'altered' | 'dropped';
  readonly reason: string;
}

export interface WatchedTables {
  readonly schema: string;
  readonly tables: readonly string[];
  readonly ignoresCase: boolean;
}

const OBJECT_OPTIONS = /(or replace |algorithm ?= ?\w+ |definer ?= ?\S+ |sql security \w+ )*/
  .source;
const HARMLESS = new RegExp(
  '^(savepoint|release savepoint|rollback to|analyze|flush|grant|revoke|set (password|default)|' +
    `(create|alter|drop) ${OBJECT_OPTIONS}(trigger|view|procedure|function|event|user|role))\\b`,
  'i',
);
const DDL = /^(create|alter|drop|rename|truncate|optimize|repair)\b/i;
const DROPS = /^(?:drop|create or replace) (table|database|schema)s?\b ?(?:if exists\b ?)?/i;
const NAME = /`(?:[^`]|``)+`|"(?:[^"]|"")+"|[\w$\u0080-\uffff]+/.source;
/** A name, perhaps with its database, at the start or after a comma. */
const LISTED_NAME = new RegExp(`(?:^| ?, ?)(${NAME})(?: ?\\. ?(${NAME}))?`, 'gy');
const COMMENT = /\/\*(?!M?!)[\s\S]*?\*\/|\/\*M?!\d*|\*\/|(?:--\s|#).*/.source;
/** Quoted text, which stays, or a run of spaces and comments. */
const SPACING = new RegExp(`(\`[^\`]*\`|"[^"]*"|'[^']*')|(?:\\s|${COMMENT})+`, 'g');
/** A statement's kind, and the names of dropped tables, are within so many characters. */
const MAX_START = 100_000;

/** `database` is the default database of the statement's session. */
export function gapsOf(
  statement: string,
  database: string,
  watched: WatchedTables,
): readonly LogGap[] {
  const { ignoresCase, schema, tables } = watched;
  const isSame = (one: string, other: string) =>
    ignoresCase ? one.toLowerCase() === other.toLowerCase() : one === other;
  if (!isSame(database, schema) && !mentions(statement, schema)) return [];
  const text = statement
    .slice(0, MAX_START)
    .replace(SPACING, (_, quoted?: string) => quoted ?? ' ')
    .trim()
    .replace(/^set statement .*? for /i, '');
  if (HARMLESS.test(text)) return [];
  const reason = `the binary log has a statement that begins with ${/^\w*/.exec(text)}`;
  // Through views and triggers, such a statement can write any table.
  if (!DDL.test(text)) return tables.map((table) => ({ table, kind: 'written', reason }));
  const [start, object = ''] = DROPS.exec(text) ?? [];
  if (start === undefined) {
    const named = tables.filter((table) => mentions(statement, table));
    return named.map((table) => ({ table, kind: 'altered', reason }));
  }
  const names = [...text.slice(start.length).matchAll(LISTED_NAME)];
  const isDropped = (table: string) =>
    names.some(([, first = '', second]) => {
      if (object.toLowerCase() !== 'table') return isSame(unquote(first), schema);
      const [owner, name] = second ? [unquote(first), second] : [database, first];
      return isSame(owner, schema) && isSame(unquote(name), table);
    });
  return tables.filter(isDropped).map((table) => ({ table, kind: 'dropped', reason }));
}

function unquote(name: string): string {
  const [quote] = /^[`"]/.exec(name) ?? [];
  return quote === undefined ? name : name.slice(1, -1).replaceAll(quote + quote, quote);
}

function mentions(statement: string, name: string): boolean {
  // A statement in another character set than UTF-8 has other bytes for such a name.
  if (/[^ -~]/.test(name) && statement.includes('\ufffd')) return true;
  const pattern = name.replace(/[^\w\u0080-\uffff]/g, (each) =>
    /[`"]/.test(each) ? `${each}+` : `\\${each}`,
  );
  return new RegExp(`(?<![\\w$])${pattern}(?![\\w$])`, 'i').test(statement);
}
