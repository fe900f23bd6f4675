// Finds what a created table lacks of its source's design, and writes the statement for each gap.
// A gap is certain only if that statement is known to mean the same as the source's definition.
import { type Converter, chooseConverter } from '../shared/converters.ts';
import { hashText, list } from '../shared/sql-text.ts';
import type { DialectName, SourceColumn, SourceTable, TableClause } from './schema.ts';
import type {
  ColumnDesign,
  DesignSyntax,
  ForeignKeyDesign,
  IndexDesign,
  TableDesign,
} from './table-design.ts';

export interface TablePair {
  readonly from: SourceTable;
  /** The `id` of the table in the target, and its quoted name. */
  readonly id: string;
  readonly sql: string;
  readonly source: TableDesign;
  readonly target: TableDesign;
}

export interface DesignFacts {
  readonly syntax: DesignSyntax;
  readonly sourceDialect: DialectName;
  readonly pairs: readonly TablePair[];
  /** Whether rows that the source has deleted may stay in the target, for ever or for a while. */
  readonly keepsRows: boolean;
}

export interface DesignGap {
  /** The name of its finding. */
  readonly name: string;
  readonly problem: string;
  /** Undefined if the table has to be created again, with `clause`. */
  readonly statement: string | undefined;
  readonly isCertain: boolean;
  /** Its part of `create table`: that of a column, or a constraint. */
  readonly clause?: TableClause;
}

const MAX_NAME_BYTES = 63;

/** Foreign keys come last, because they need the unique keys of their parents. */
export function findGaps(facts: DesignFacts): readonly (readonly [TablePair, DesignGap])[] {
  const created = facts.pairs.filter(({ target }) => target.isCreated);
  const each = (find: (pair: TablePair) => readonly DesignGap[]) =>
    created.flatMap((pair) => find(pair).map((gap) => [pair, gap] as const));
  return [
    ...each((pair) => pair.source.columns.flatMap((column) => columnGaps(facts, pair, column))),
    ...each((pair) => pair.source.indexes.flatMap((index) => indexGap(facts, pair, index) ?? [])),
    ...each((pair) => pair.source.foreignKeys.flatMap((key) => keyGap(facts, pair, key) ?? [])),
  ];
}

function isSame(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

function beginsWith(names: readonly string[], start: readonly string[]): boolean {
  return start.every((name, at) => isSame(name, names[at] ?? ''));
}

function hasSameNames(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name) => other.some((it) => isSame(name, it)));
}

/** Undefined if one of the columns is not replicated. */
function pick({ from }: TablePair, names: readonly string[]): readonly SourceColumn[] | undefined {
  const columns = names.flatMap(
    (name) =>
      from.columns.find((column) => column.name === name) ??
      from.columns.find((column) => isSame(column.name, name) && column.dialect !== 'postgres') ??
      [],
  );
  return columns.length === names.length ? columns : undefined;
}

function inTarget({ target }: TablePair, column: SourceColumn): ColumnDesign | undefined {
  const named = (isMatch: typeof isSame) =>
    target.columns.find((it) => isMatch(it.name, column.target));
  return named((one, other) => one === other) ?? named(isSame);
}

function converterOf({ from }: TablePair, { isKey, name }: SourceColumn): Converter | undefined {
  const { converter } = chooseConverter(from.mapping, name, isKey) ?? {};
  return converter === 'asIs' ? undefined : converter;
}

/** A function or a time zone may give different values the same result. */
function mayMerge(pair: TablePair, columns: readonly SourceColumn[]): boolean {
  return columns.some((column) => typeof (converterOf(pair, column) ?? '') !== 'string');
}

/** Only then does every constraint of the source hold in the target. */
function isWhole({ keepsRows }: DesignFacts, { from: { mapping } }: TablePair): boolean {
  const { constants = [], deletedColumn, where } = mapping;
  return !keepsRows && constants.length === 0 && where === undefined && deletedColumn === undefined;
}

/** Whether the SQL of the source means the same in the target. */
function isVerbatim({ sourceDialect, syntax }: DesignFacts, { from, source }: TablePair): boolean {
  return (
    sourceDialect === syntax.dialect &&
    from.columns.length === source.columns.length &&
    from.columns.every(({ name, target }) => name === target)
  );
}

function constantsOf({ from }: TablePair): readonly SourceColumn[] {
  return from.columns.filter(({ constant }) => constant !== undefined);
}

/** A name that begins with that of the table, because some names count within the whole schema. */
function nameFor({ from }: TablePair, part: string): string {
  const name = `${from.mapping.target.split('.').at(-1)?.replaceAll('"', '')}_${part}`;
  if (Buffer.byteLength(name) <= MAX_NAME_BYTES) return name;
  return `${name.replace(/[^ -~]/g, '').slice(0, 46)}_${hashText(name)}`;
}

function columnGaps(
  facts: DesignFacts,
  pair: TablePair,
  design: ColumnDesign,
): readonly DesignGap[] {
  const [column] = pick(pair, [design.name]) ?? [];
  const stored = column && inTarget(pair, column);
  if (column === undefined || stored === undefined) return [];
  const { syntax } = facts;
  const [table, name] = [pair.sql, syntax.quote(column.target)];
  const subject = `column ${column.target} of ${pair.from.mapping.target}`;
  const doubt = (kind: string, problem: string, statement: string): DesignGap => ({
    name: `${kind}:${pair.from.mapping.target}.${column.target}`,
    problem: `${subject} ${problem}`,
    statement,
    isCertain: false,
  });
  const gaps: DesignGap[] = [];
  const missing = stored.default === undefined && defaultGap(facts, pair, column, design, stored);
  if (missing) gaps.push(missing);
  if (design.generated !== undefined && stored.generated === undefined) {
    // SQLite cannot add a stored column.
    const storage = syntax.canAlter ? 'stored' : 'virtual';
    const added = `${name} ${stored.type} generated always as (${design.generated}) ${storage}`;
    const statement = `alter table ${table} drop ${name}; alter table ${table} add ${added}`;
    gaps.push(
      doubt('generated', 'is generated only in the source; check the expression', statement),
    );
  }
  if (design.isStamped && !stored.isStamped) {
    const key = pair.from.key.map(({ target }) => syntax.quote(target));
    const trigger = syntax.quote(nameFor(pair, `${column.target}_stamp`));
    const problem =
      'is set by each update only in the source; accept this, and run after the cutover';
    gaps.push(doubt('on-update', problem, syntax.stamp(table, name, trigger, key)));
  }
  const isFlag = facts.sourceDialect === 'mysql' && /^(tinyint|bit)\(1\)/.test(design.type);
  if (isFlag && syntax.dialect === 'postgres' && stored.type !== 'boolean') {
    const value = design.default?.value;
    const changes = [`${name} drop default`, `${name} type boolean using ${name} <> 0`];
    if (value !== undefined) changes.push(`${name} set default ${value !== '0'}`);
    const problem = `is a number, but ${design.type} in the source; if it is a boolean`;
    const statement = `alter table ${table} ${list(changes, (change) => `alter ${change}`)}`;
    gaps.push(doubt('boolean', problem, statement));
  }
  return gaps;
}

function defaultGap(
  facts: DesignFacts,
  pair: TablePair,
  column: SourceColumn,
  { default: given, type }: ColumnDesign,
  stored: ColumnDesign,
): DesignGap | undefined {
  // Sequences have a check of their own.
  if (given === undefined || column.native?.isIdentity) return undefined;
  const { sourceDialect, syntax } = facts;
  const isForeign = sourceDialect !== syntax.dialect;
  // A zero date arrives as null.
  if (isForeign && /^(date|timestamp)/.test(type) && given.value?.startsWith('0000-'))
    return undefined;
  const isUtc = /with time zone/.test(type);
  const now = given.isNow ? syntax.now(stored.type, isUtc) : undefined;
  const translated = given.value === undefined ? now : syntax.constant(given.value, stored.type);
  // In SQLite, a column without a type keeps the type of its default.
  const known = isForeign || sourceDialect !== 'sqlite' ? translated : `(${given.sql})`;
  const sql = known ?? `(${given.sql})`;
  const isTranslated = known !== undefined || isVerbatim(facts, pair);
  const isCertain = isTranslated && !given.isGarbled && converterOf(pair, column) === undefined;
  const { target } = pair.from.mapping;
  const advice = isCertain ? '' : '; check what it means in the target';
  const name = syntax.quote(column.target);
  // MySQL's `set default` refuses some expressions that `modify` takes.
  const change =
    stored.attributes !== undefined && sql.startsWith('(')
      ? `modify ${name} ${stored.attributes}`
      : `alter column ${name} set`;
  return {
    name: `default:${target}.${column.target}`,
    problem: `column ${column.target} of ${target} lacks its default${advice}`,
    statement: syntax.canAlter ? `alter table ${pair.sql} ${change} default ${sql}` : undefined,
    isCertain,
    clause: { column: column.target, sql: `default ${sql}` },
  };
}

function indexGap(facts: DesignFacts, pair: TablePair, index: IndexDesign): DesignGap | undefined {
  const { sourceDialect, syntax } = facts;
  const { isPlain, isUnique } = index;
  const own = pick(pair, index.columns);
  if (own === undefined) return undefined;
  const columns = isUnique ? [...constantsOf(pair), ...own] : own;
  const names = columns.map(({ target }) => target);
  const { name: table, target } = pair.from.mapping;
  const keepsName =
    !index.name.startsWith('sqlite_') &&
    index.name !== 'PRIMARY' &&
    (sourceDialect === 'mysql' ? syntax.dialect === 'mysql' : table === target);
  const name = keepsName ? index.name : nameFor(pair, index.name.replace(/^sqlite_/, ''));
  const covers = (other: IndexDesign) =>
    isUnique
      ? other.isUnique && hasSameNames(other.columns, names)
      : beginsWith(other.columns, names);
  const isPresent = pair.target.indexes.some(
    (other) => isSame(other.name, name) || (isPlain && other.isPlain && covers(other)),
  );
  if (isPresent) return undefined;
  const lengths = columns.map((it) =>
    syntax.prefixLength?.(inTarget(pair, it)?.type ?? '', columns.length),
  );
  const parts = list(
    names,
    (each, at) => syntax.quote(each) + (lengths[at] ? `(${lengths[at]})` : ''),
  );
  const isExact = isVerbatim(facts, pair);
  const isTranslated = isExact || (isPlain && !(isUnique && lengths.some(Boolean)));
  const holds = !isUnique || (isWhole(facts, pair) && !mayMerge(pair, own));
  const kind = isUnique ? 'unique ' : index.kind && !isPlain ? `${index.kind} ` : '';
  const definition = isExact || !isPlain ? index.definition : `(${parts})`;
  const quoted = syntax.quote(name);
  const advice = isTranslated ? '' : '; check what it means in the target';
  return {
    name: `index:${target}.${index.name}`,
    problem: `table ${target} lacks the ${kind}index ${index.name}${advice}`,
    statement:
      isExact && index.constraint !== undefined
        ? `alter table ${pair.sql} add constraint ${quoted} ${index.constraint}`
        : `create ${kind}index ${quoted} on ${pair.sql} ${definition}`,
    isCertain: isTranslated && holds,
  };
}

function keyGap(facts: DesignFacts, pair: TablePair, key: ForeignKeyDesign): DesignGap | undefined {
  const { sourceDialect, syntax } = facts;
  const parent = facts.pairs.find(({ from }) => from.native?.id === key.parent);
  const [own, theirs] = [pick(pair, key.columns), parent && pick(parent, key.parentColumns)];
  if (parent === undefined || own === undefined || theirs === undefined) return undefined;
  const namesOf = (table: TablePair, columns: readonly SourceColumn[]) =>
    [...constantsOf(table), ...columns].map(({ target }) => target);
  const names = namesOf(pair, own);
  const isPresent = pair.target.foreignKeys.some(
    (other) => other.parent === parent.id && hasSameNames(other.columns, names),
  );
  if (isPresent) return undefined;
  const [onDelete, onUpdate] = key.actions ?? ['no action', 'no action'];
  const isMysql = syntax.dialect === 'mysql';
  const keepsName =
    sourceDialect === syntax.dialect && pair.from.mapping.name === pair.from.mapping.target;
  const name =
    (keepsName && key.name) ||
    nameFor(pair, `${names.join('_')}_${hashText(parent.id).slice(0, 4)}`);
  const sql = [
    `constraint ${syntax.quote(name)} foreign key (${list(names, syntax.quote)})`,
    ` references ${parent.sql} (${list(namesOf(parent, theirs), syntax.quote)})`,
    ` on delete ${onDelete} on update ${onUpdate}`,
    isMysql ? '' : key.deferral,
    syntax.dialect === 'postgres' ? key.validity : '',
  ].join('');
  const isTranslated =
    key.actions !== undefined &&
    (key.validity === '' || syntax.dialect === 'postgres') &&
    !(isMysql && (key.deferral !== '' || key.actions.includes('set default')));
  const holds = [pair, parent].every((table) => isWhole(facts, table));
  const { target } = pair.from.mapping;
  const advice = isTranslated ? '' : '; check what it means in the target';
  return {
    name: `foreign-key:${target}.${own.map((column) => column.target).join(',')}`,
    problem: `table ${target} lacks its foreign key to ${parent.from.mapping.target}${advice}`,
    statement: syntax.canAlter ? `alter table ${pair.sql} add ${sql}` : undefined,
    isCertain: isTranslated && holds && !mayMerge(pair, own) && !mayMerge(parent, theirs),
    clause: { sql },
  };
}
