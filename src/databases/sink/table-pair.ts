// A target's table beside its source, and the questions that each search for gaps asks about them.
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
  /** Undefined if the table has to be created again, with `clause`, or if there is no remedy. */
  readonly statement: string | undefined;
  readonly isCertain: boolean;
  /** The name of the target's index or constraint that the statement drops first. */
  readonly replaces?: string | undefined;
  /** Its part of `create table`: that of a column, or a constraint. */
  readonly clause?: TableClause;
}

const MAX_NAME_BYTES = 63;

export const CHECK_IT = '; check what it means in the target';

export interface ColumnPair {
  readonly column: SourceColumn;
  readonly design: ColumnDesign;
  readonly stored: ColumnDesign;
}

/** The replicated columns, with their designs in the source and in the target. */
export function columnsOf(pair: TablePair): readonly ColumnPair[] {
  return pair.source.columns.flatMap((design) => {
    const [column] = pick(pair, [design.name]) ?? [];
    const stored = column && inTarget(pair, column);
    return column && stored ? [{ column, design, stored }] : [];
  });
}

export function isSame(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

export function beginsWith(names: readonly string[], start: readonly string[]): boolean {
  return start.every((name, at) => isSame(name, names[at] ?? ''));
}

export function hasSameNames(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name) => other.some((it) => isSame(name, it)));
}

/** Undefined if one of the columns is not replicated. */
export function pick(
  { from }: TablePair,
  names: readonly string[],
): readonly SourceColumn[] | undefined {
  const columns = names.flatMap(
    (name) =>
      from.columns.find((column) => column.name === name) ??
      from.columns.find((column) => isSame(column.name, name) && column.dialect !== 'postgres') ??
      [],
  );
  return columns.length === names.length ? columns : undefined;
}

export function inTarget({ target }: TablePair, column: SourceColumn): ColumnDesign | undefined {
  const named = (isMatch: typeof isSame) =>
    target.columns.find((it) => isMatch(it.name, column.target));
  return named((one, other) => one === other) ?? named(isSame);
}

export function converterOf(
  { from }: TablePair,
  { isKey, name }: SourceColumn,
): Converter | undefined {
  const { converter } = chooseConverter(from.mapping, name, isKey) ?? {};
  return converter === 'asIs' ? undefined : converter;
}

/** A function or a time zone may give different values the same result. */
export function mayMerge(pair: TablePair, columns: readonly SourceColumn[]): boolean {
  return columns.some((column) => typeof (converterOf(pair, column) ?? '') !== 'string');
}

/** Only then does every constraint of the source hold in the target. */
export function isWhole({ keepsRows }: DesignFacts, { from: { mapping } }: TablePair): boolean {
  const { constants = [], deletedColumn, where } = mapping;
  return !keepsRows && constants.length === 0 && where === undefined && deletedColumn === undefined;
}

/** Whether the SQL of the source means the same in the target. */
export function isVerbatim(
  { sourceDialect, syntax }: DesignFacts,
  { from, source }: TablePair,
): boolean {
  return (
    sourceDialect === syntax.dialect &&
    from.columns.length === source.columns.length &&
    from.columns.every(({ name, target }) => name === target)
  );
}

export function constantsOf({ from }: TablePair): readonly SourceColumn[] {
  return from.columns.filter(({ constant }) => constant !== undefined);
}

/** A name that begins with that of the table, because some names count within the whole schema. */
export function nameFor({ from }: TablePair, part: string): string {
  const name = `${from.mapping.target.split('.').at(-1)?.replaceAll('"', '')}_${part}`;
  if (Buffer.byteLength(name) <= MAX_NAME_BYTES) return name;
  return `${name.replace(/[^ -~]/g, '').slice(0, 46)}_${hashText(name)}`;
}

/** The key's definition. Its names are those in the target, and `parentSql` is quoted. */
export function foreignKeyClause(
  { dialect, quote }: DesignSyntax,
  key: ForeignKeyDesign & { readonly name: string },
  parentSql: string,
): string {
  const [onDelete, onUpdate] = key.actions ?? ['no action', 'no action'];
  return [
    `constraint ${quote(key.name)} foreign key (${list(key.columns, quote)})`,
    ` references ${parentSql} (${list(key.parentColumns, quote)})`,
    ` on delete ${onDelete} on update ${onUpdate}`,
    dialect === 'mysql' ? '' : key.deferral,
    dialect === 'postgres' ? key.validity : '',
  ].join('');
}

/** Undefined if the table has to be created again. */
export function dropConstraint(
  { canAlter, quote }: DesignSyntax,
  { sql }: TablePair,
  name: string | undefined,
): string | undefined {
  return canAlter && name ? `alter table ${sql} drop constraint ${quote(name)}` : undefined;
}

/** Undefined if the table has to be created again. */
export function dropIndex(
  syntax: DesignSyntax,
  pair: TablePair,
  { constraint, name }: IndexDesign,
): string | undefined {
  const quoted = syntax.quote(name);
  if (syntax.dialect === 'mysql') return `alter table ${pair.sql} drop index ${quoted}`;
  if (constraint !== undefined) return dropConstraint(syntax, pair, name);
  if (syntax.dialect === 'sqlite')
    return name.startsWith('sqlite_') ? undefined : `drop index ${quoted}`;
  return `drop index ${/^"(?:[^"]|"")*"\./.exec(pair.id)?.[0] ?? ''}${quoted}`;
}
