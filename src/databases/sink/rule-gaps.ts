// The gaps in how a table compares and refuses values: collations, `not null` and checks.
import { list } from '../shared/sql-text.ts';
import { columnsIn, hasSameLimits } from './same-meaning.ts';
import type { CheckDesign, ColumnDesign } from './table-design.ts';
import {
  CHECK_IT,
  type ColumnPair,
  columnsOf,
  converterOf,
  type DesignFacts,
  type DesignGap,
  dropConstraint,
  hasSameNames,
  isSame,
  isVerbatim,
  nameFor,
  pick,
  type TablePair,
} from './table-pair.ts';

/** In MariaDB and MySQL, a column loses whatever `modify` does not repeat. */
export function modify(name: string, stored: ColumnDesign, attributes = ''): string {
  if (stored.generated !== undefined) {
    const type = attributes.replace(/( not)? null$/, '');
    const storage = stored.isVirtual ? 'virtual' : 'stored';
    return `modify ${name} ${type} as (${stored.generated}) ${storage}`;
  }
  return `modify ${name} ${attributes}${stored.default ? ` default (${stored.default.sql})` : ''}`;
}

/** Within PostgreSQL or SQLite, a created column gets the collation of its source. */
export function sameCollationGap(
  { sourceDialect, syntax }: DesignFacts,
  pair: TablePair,
  { column, design: { collation, type }, stored }: ColumnPair,
): DesignGap | undefined {
  if (collation?.setup === undefined || sourceDialect !== syntax.dialect) return undefined;
  if (!pair.target.isCreated || collation.sql === stored.collation?.sql) return undefined;
  // SQLite's key already has the collation of its index.
  if (syntax.canAlter ? type !== stored.type : column.isKey) return undefined;
  const { target } = pair.from.mapping;
  const sql = `collate ${collation.sql}`;
  const change = `alter column ${syntax.quote(column.target)} type ${type} ${sql}`;
  return {
    name: `collation:${target}.${column.target}`,
    problem: `column ${column.target} of ${target} lacks its collation`,
    statement: syntax.canAlter ? `${collation.setup}alter table ${pair.sql} ${change}` : undefined,
    isCertain: typeof converterOf(pair, column) !== 'function',
    clause: { column: column.target, sql },
  };
}

export function collationGaps(facts: DesignFacts, pair: TablePair): readonly DesignGap[] {
  return columnsOf(pair).flatMap((each) => sameCollationGap(facts, pair, each) ?? []);
}

/** A created column allows null if the source may send it, as it does for a zero date. */
export function notNullGaps({ syntax }: DesignFacts, pair: TablePair): readonly DesignGap[] {
  const columns = columnsOf(pair).filter(
    ({ column, design, stored }) =>
      design.isRequired && !stored.isRequired && !column.isKey && stored.generated === undefined,
  );
  if (columns.length === 0) return [];
  const changes = list(columns, ({ stored }) => {
    const name = syntax.quote(stored.name);
    if (!syntax.canAlter) return `${name} ${stored.type} not null`;
    if (stored.attributes === undefined) return `alter column ${name} set not null`;
    return modify(name, stored, stored.attributes.replace(/ null$/, ' not null'));
  });
  const { target } = pair.from.mapping;
  const names = list(columns, ({ stored }) => stored.name);
  const fact = `table ${target} allows null in ${names}, but its source does not`;
  return [
    {
      name: `not-null:${target}`,
      problem: `${fact}; unless zero dates arrive there as null`,
      statement: syntax.canAlter ? `alter table ${pair.sql} ${changes}` : undefined,
      isCertain: false,
      clause: { sql: changes },
    },
  ];
}

const TOKEN = /'(?:[^']|'')*'|"(?:[^"]|"")*"|`(?:[^`]|``)*`|[\p{L}_][\p{L}\d_$]*(?![\w(])/gu;
const CAST =
  /('(?:[^']|'')*')|::(character varying|double precision|\w+( with(out)? time zone)?)(\[\])?/g;

/** Rewrites the names in an expression, and the most common forms that only one dialect has. */
function translate({ sourceDialect, syntax }: DesignFacts, pair: TablePair, sql: string): string {
  const isForeign = sourceDialect !== syntax.dialect;
  const plain =
    isForeign && sourceDialect === 'postgres'
      ? sql
          .replace(CAST, '$1')
          .replace(/= ANY \((?:\(ARRAY\[(.*?)\]\)|ARRAY\[(.*?)\])\)/g, 'in ($1$2)')
      : sql;
  const named = plain.replace(TOKEN, (token) => {
    const [column] = pick(pair, [token.replace(/^["`](.*)["`]$/s, '$1')]) ?? [];
    return column === undefined ? token : syntax.quote(column.target);
  });
  if (!isForeign || syntax.dialect !== 'postgres') return named;
  return named.replace(/^json_valid\(("[^"]+")\)$/i, '$1 is null or $1::json is not null');
}

/** The checks for what the source's type has refused, and the target's type takes. */
function typeChecks(
  { sourceDialect, syntax }: DesignFacts,
  pair: TablePair,
): readonly CheckDesign[] {
  // Their values come from a counter, or from a parent.
  const bound = new Set(pair.source.foreignKeys.flatMap(({ columns }) => columns));
  return columnsOf(pair).flatMap(({ column, design: { members, name, type }, stored }) => {
    const quoted = syntax.quote(column.target);
    const text = (value: string) => syntax.constant(value, '');
    const check = (kind: string, sql: string) => ({
      name: `${column.target}_${kind}`,
      sql,
      isPortable: false,
    });
    // The user has chosen another type on purpose, unless it is just text.
    if (!pair.target.isCreated && !/^(char|varchar|\w*text)[^[]*$/i.test(stored.type)) return [];
    if (members?.length && stored.members === undefined) {
      if (!type.startsWith('set(')) return check('enum', `${quoted} in (${list(members, text)})`);
      if (syntax.dialect === 'mysql' || converterOf(pair, column) !== undefined) return [];
      const remove = (rest: string, member: string) =>
        `replace(${rest}, ${text(`,${member},`)}, ',')`;
      return check('set', `${members.reduce(remove, `',' || ${quoted} || ','`)} in (',', ',,')`);
    }
    const isUnsigned =
      sourceDialect === 'mysql' && /^(?!tinyint\(1\)).* unsigned( zerofill)?$/.test(type);
    const isSigned = syntax.dialect !== 'mysql' && /int|numeric|real|double/i.test(stored.type);
    const isFree = !column.native?.isIdentity && !bound.has(name);
    return isUnsigned && isSigned && isFree ? check('unsigned', `${quoted} >= 0`) : [];
  });
}

function isExact(facts: DesignFacts, pair: TablePair): boolean {
  const isPlain = pair.from.columns.every((it) => converterOf(pair, it) === undefined);
  return isPlain && isVerbatim(facts, pair);
}

/** MariaDB's type `json` is text with such a check. */
export function isJsonCheck({ sql }: CheckDesign): boolean {
  return /^json_valid\([^()]*\)$/i.test(sql);
}

/** The checks that the target should have, with the names of its columns. */
export function wantedChecks(facts: DesignFacts, pair: TablePair): readonly CheckDesign[] {
  const { source } = pair;
  const leftOut = source.columns.filter(({ name }) => pick(pair, [name]) === undefined);
  const isInType = (check: CheckDesign) =>
    isJsonCheck(check) &&
    columnsOf(pair).some(
      ({ design, stored }) =>
        /^json/.test(stored.type) && columnsIn(check.sql, [design]).length > 0,
    );
  const checks = source.checks
    .filter((check) => columnsIn(check.sql, leftOut).length === 0 && !isInType(check))
    .map((it) => (isExact(facts, pair) ? it : { ...it, sql: translate(facts, pair, it.sql) }));
  return [...checks, ...typeChecks(facts, pair)];
}

export function isSameCheck({ target }: TablePair, one: CheckDesign, other: CheckDesign): boolean {
  const [own, theirs] = [columnsIn(one.sql, target.columns), columnsIn(other.sql, target.columns)];
  return hasSameNames(own, theirs) && hasSameLimits(one.sql, other.sql);
}

export function checkGaps(facts: DesignFacts, pair: TablePair): readonly DesignGap[] {
  const { sourceDialect, syntax } = facts;
  const { target } = pair.from.mapping;
  return wantedChecks(facts, pair).flatMap((check) => {
    if (pair.target.checks.some((it) => isSameCheck(pair, check, it))) return [];
    // In MySQL, the name of a check counts within the whole database.
    const keepsName = syntax.dialect !== 'mysql' || check.name.startsWith(`${target}_`);
    const name = keepsName ? check.name : nameFor(pair, check.name);
    const replaces = pair.target.checks.find((it) => isSame(it.name, name))?.name;
    const validity = sourceDialect === syntax.dialect ? (check.validity ?? '') : '';
    const sql = `constraint ${syntax.quote(name)} check (${check.sql})${validity}`;
    const isCertain = isExact(facts, pair) && check.isPortable && !check.validity;
    const doubt = check.validity
      ? ', which old rows may break; accept this, and run after the cutover'
      : CHECK_IT;
    const steps = [
      dropConstraint(syntax, pair, replaces) ?? [],
      `alter table ${pair.sql} add ${sql}`,
    ];
    const fact = replaces === undefined ? 'lacks' : 'has another version of';
    return {
      name: `check:${target}.${check.name}`,
      problem: `table ${target} ${fact} the check ${check.name}${isCertain ? '' : doubt}`,
      statement: syntax.canAlter ? steps.flat().join('; ') : undefined,
      isCertain: isCertain && replaces === undefined,
      replaces,
      clause: { sql },
    };
  });
}
