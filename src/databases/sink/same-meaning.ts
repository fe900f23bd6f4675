// Decides whether a rule of the target means the same as that of the source. Each database shows a
// rule in its own words, so these functions compare only what all of them keep.
import { type ColumnDefault, type ColumnDesign, isNumber } from './table-design.ts';

const QUOTED = /'(?:[^']|'')*'|"(?:[^"]|"")*"|`(?:[^`]|``)*`/;
const CAST = /::\w+( varying| precision)?(\([\d,]+\))?( with(out)? time zone)?/;
const OPERATOR = /->>?|#>>?|<=>|<>|@>|<@|<<|>>|[<>]=?/;
/** The name of a function has its parenthesis, so that it is not taken for a column. */
const WORD = /(not )?between\b|[\p{L}_][\p{L}\d_$]*\(?|\d+(\.\d+)?/u;
const TOKEN = new RegExp([QUOTED, CAST, OPERATOR, WORD].map((it) => it.source).join('|'), 'giu');
const WORDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['between', ['>=', '<=']],
  ['not between', ['<', '>']],
  ['true', ['1']],
  ['false', ['0']],
]);

/** A date or a time without the zeros that some catalogs append. */
function shortTime(text: string): string {
  return text.replace(/(:\d\d)(?:\.0+|(\.\d*[1-9])0*)$/, '$1$2').replace(/ 00:00:00$/, '');
}

function limitsOf(sql: string): readonly string[] {
  return (sql.match(TOKEN) ?? []).flatMap((token) => {
    const value = token.replace(/^'(.*)'$/s, '$1');
    // PostgreSQL shows a negative number as a text.
    if (isNumber(value)) return `${Math.abs(Number(value))}`;
    // Catalogs escape or garble these characters.
    if (token.startsWith("'")) return /[^ -~]|[\\?]/.test(value) ? [] : `'${shortTime(value)}`;
    return /^[<>]=?$/.test(token) ? token : (WORDS.get(token.toLowerCase()) ?? []);
  });
}

/** Whether two expressions have the same constants, and the same signs for less and greater. */
export function hasSameLimits(one: string, other: string): boolean {
  const [own, theirs] = [new Set(limitsOf(one)), new Set(limitsOf(other))];
  return own.size === theirs.size && [...own].every((limit) => theirs.has(limit));
}

/** Those of the columns that the expression mentions. */
export function columnsIn(sql: string, columns: readonly ColumnDesign[]): readonly string[] {
  const words = (sql.match(TOKEN) ?? []).map((it) => it.replace(/["`]/g, '').toLowerCase());
  return columns.map(({ name }) => name).filter((name) => words.includes(name.toLowerCase()));
}

/** The constant as a column of this type stores it; undefined if the type has many spellings. */
function storedValue(value: string, { baseType, members, type }: ColumnDesign): string | undefined {
  const name = (baseType ?? type).toLowerCase();
  if (name === 'boolean') return `${/^(1|t|y|on)/i.test(value)}`;
  if (/^(date|time)/.test(name)) return shortTime(value);
  if (members !== undefined || /char|text/.test(name)) return shortTime(value.trimEnd());
  if (isNumber(value) && name !== 'interval') return `${Number(value)}`;
  return /^jsonb?$/.test(name) && /^(\[\]|\{\})$/.test(value) ? value : undefined;
}

/** True only if the column's default is known to give another value than `given`. */
export function isOtherDefault(
  given: ColumnDefault,
  column: ColumnDesign,
  isSameDialect: boolean,
): boolean {
  const { default: found } = column;
  if (found === undefined || given.isGarbled || found.isGarbled) return false;
  if (given.value !== undefined && found.value !== undefined) {
    const [one, other] = [storedValue(given.value, column), storedValue(found.value, column)];
    if (one !== undefined && other !== undefined) return one !== other;
  }
  if (given.isNow || found.isNow) return (given.value ?? found.value) !== undefined;
  return isSameDialect && !hasSameLimits(given.sql, found.sql);
}

/** `restrict` and `no action` both refuse the change. */
export function isSameAction(one: string, other: string | undefined): boolean {
  return one.replace('restrict', 'no action') === other?.replace('restrict', 'no action');
}
