// Decides whether a table of the target can take the rows of its source. Each error ends with the
// statement that corrects the target.
import type { SourceDescription } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { chooseConverter } from '../shared/converters.ts';
import type { ConstantColumn, TableMapping } from '../shared/table-options.ts';
import type { SinkDialect } from './dialect.ts';
import type {
  SourceCatalog,
  SourceColumn,
  SourceTable,
  StoredColumn,
  StoredTable,
  TargetColumn,
  TargetTable,
} from './schema.ts';

export function sourceTables(
  { tables }: SourceDescription,
  mappings: readonly TableMapping[],
  catalog: SourceCatalog | undefined,
): readonly SourceTable[] {
  const dialect = catalog?.dialect;
  return tables.flatMap((shape) => {
    const mapping = mappings.find(({ name }) => name === shape.name);
    if (mapping === undefined) return [];
    const native = catalog?.tables.get(shape.name);
    const columns = shape.columns.map((column): SourceColumn => {
      const isKey = shape.key.includes(column.name);
      const chosen = chooseConverter(mapping, column.name, isKey);
      const isConverted = !isKey && chosen !== undefined && chosen.converter !== 'asIs';
      return {
        ...column,
        target: mapping.columns?.get(column.name) ?? column.name,
        isKey,
        dialect,
        native: native?.columns.get(column.name),
        isTyped: !isConverted && (dialect === 'postgres' || dialect === 'mysql'),
        converter: chosen?.isForAll ? undefined : chosen?.converter,
      };
    });
    const key = shape.key.flatMap((name) => columns.filter((column) => column.name === name));
    const added = mapping.constants?.map(addedColumn) ?? [];
    return [{ shape, mapping, columns: [...added, ...columns], key: [...added, ...key], native }];
  });
}

function addedColumn({ name, type, value }: ConstantColumn): SourceColumn {
  return {
    name: `the constant ${name}`,
    target: name,
    constant: value,
    type,
    isKey: true,
    isNullable: false,
    dialect: undefined,
    native: undefined,
    isTyped: false,
  };
}

export function schemaError(database: string, table: SourceTable, problem: string): CoxswainError {
  return new CoxswainError('ERR_SCHEMA', `${database}: table ${table.mapping.target} ${problem}`);
}

/** `tables` has at least one. */
export function missingTables(
  database: string,
  tables: readonly SourceTable[],
  statements: readonly string[],
): CoxswainError {
  const [first, ...others] = tables.map(({ mapping }) => mapping.target);
  const subject = others.length === 0 ? first : `${first}, as well as ${others.join(', ')},`;
  const problem = `table ${subject} does not exist: ${statements.join('; ')}`;
  return new CoxswainError('ERR_SCHEMA', `${database}: ${problem}`);
}

/** Names that differ in the source may be one name to the target, by their case or their length. */
export function refuseSameNames(
  { foldName, label }: Pick<SinkDialect<StoredColumn>, 'foldName' | 'label'>,
  table: SourceTable,
): void {
  const sources = new Map<string, string>();
  for (const { name, target } of table.columns) {
    const other = sources.get(foldName(target));
    if (other !== undefined) {
      const problem = `would get both ${other} and ${name} in one column`;
      throw schemaError(label, table, `${problem}; rename one of them, with the option columns`);
    }
    sources.set(foldName(target), name);
  }
}

/** Returns the remedy if the target may take two of these tables for one. */
export function explainSameTables(
  { foldName }: Pick<SinkDialect<StoredColumn>, 'foldName'>,
  tables: readonly SourceTable[],
): string | undefined {
  const sources = new Map<string, string>();
  for (const { mapping } of tables) {
    const other = sources.get(foldName(mapping.target));
    if (other !== undefined) {
      const fact = `${other} and ${mapping.name} would have the same name there`;
      return `${fact}; rename one of them with { from, to } in a list of tables, or leave it out`;
    }
    sources.set(foldName(mapping.target), mapping.name);
  }
  return undefined;
}

/** Finds the column of the target for each column of the source. */
export function pairColumns<Column extends StoredColumn>(
  dialect: Pick<SinkDialect<Column>, 'foldName'>,
  source: SourceTable,
  { columns }: StoredTable<Column>,
): { readonly paired: readonly TargetColumn<Column>[]; readonly missing: readonly SourceColumn[] } {
  const byName = new Map(columns.map((column) => [dialect.foldName(column.name), column]));
  const paired: TargetColumn<Column>[] = [];
  const missing: SourceColumn[] = [];
  for (const from of source.columns) {
    const own = byName.get(dialect.foldName(from.target));
    if (own === undefined) missing.push(from);
    else paired.push({ ...own, source: from.name, from });
  }
  return { paired, missing };
}

/** Returns the problem and its remedy if missing columns exist with names in another case. */
export function explainOtherCase(
  { columns }: SourceTable,
  stored: StoredTable<StoredColumn>,
  { missing, paired }: ReturnType<typeof pairColumns>,
): string | undefined {
  const unpaired = stored.columns.filter(({ name }) => !paired.some((each) => each.name === name));
  const found = new Map<SourceColumn, string>();
  for (const column of missing) {
    const own = unpaired.find(({ name }) => name.toLowerCase() === column.target.toLowerCase());
    if (own !== undefined) found.set(column, own.name);
  }
  if (found.size === 0) return undefined;
  const pairs = [...found].map(([{ target }, name]) => `${name} for ${target}`).join(', ');
  // The option also chooses the columns, so it has to name all of them.
  const names = Object.fromEntries(
    columns
      .filter(({ constant }) => constant === undefined)
      .map((each) => [each.name, found.get(each) ?? each.target]),
  );
  const remedy = `rename them, or give the table the option columns: ${JSON.stringify(names)}`;
  return `has columns that differ from those of the source only in case (${pairs}); ${remedy}`;
}

/** The columns of the target that get the key of the source, in its order. */
export function pairKey<Column extends StoredColumn>(
  from: SourceTable,
  paired: readonly TargetColumn<Column>[],
): readonly TargetColumn<Column>[] {
  return from.key.flatMap((column) => paired.filter(({ source }) => source === column.name));
}

export function hasIndexOn(
  { keys }: StoredTable<StoredColumn>,
  key: readonly StoredColumn[],
): boolean {
  return keys.some(
    (all) => all.length === key.length && key.every(({ name }) => all.includes(name)),
  );
}

/** Says why a table has no unique index on the key. `parts` are its partition columns. */
export function explainMissingKey<Column extends StoredColumn>(
  dialect: Pick<SinkDialect<Column>, 'proposeKey'>,
  stored: StoredTable<Column>,
  key: readonly Column[],
  parts: readonly (string | null)[],
): string {
  const names = key.map(({ name }) => name);
  const other = parts.find((part) => part === null || !names.includes(part));
  if (other === undefined) {
    const statement = dialect.proposeKey(stored, key);
    return `needs a plain unique index on the key of the source: ${statement}`;
  }
  const problem = `cannot have a unique index on the key of the source (${names.join(', ')})`;
  const way = other === null ? '' : `, or add ${other} to the key of the source`;
  const remedy = `partition it by columns of that key${way}`;
  return `is partitioned by ${other ?? 'an expression'}, so it ${problem}; ${remedy}`;
}

/** The columns that need a value, and get none from the source. */
export function findUnfilled<Column extends StoredColumn>(
  { columns }: StoredTable<Column>,
  paired: readonly StoredColumn[],
): readonly Column[] {
  return columns.filter(
    ({ hasDefault, isGenerated, isNullable, name }) =>
      !(hasDefault || isGenerated || isNullable || paired.some((each) => each.name === name)),
  );
}

/** `paired` has a column for each column of the source, and `stored` an index on its key. */
export function matchTable<Column extends StoredColumn>(
  dialect: Pick<SinkDialect<Column>, 'keepsOwnColumns' | 'label' | 'proposeOptional'>,
  from: SourceTable,
  stored: StoredTable<Column>,
  paired: readonly TargetColumn<Column>[],
): TargetTable<Column> {
  const refuse = (problem: string) => schemaError(dialect.label, from, problem);
  const key = pairKey(from, paired);
  const [unfilled] = dialect.keepsOwnColumns ? [] : findUnfilled(stored, paired);
  if (unfilled !== undefined) {
    const problem = `needs a value for ${unfilled.name}, which the source does not have`;
    if (stored.primaryKey?.includes(unfilled.name)) {
      throw refuse(`${problem}; the column is in the primary key, so give it a default`);
    }
    throw refuse(`${problem}: ${dialect.proposeOptional(stored, unfilled, from)}`);
  }
  const rest = paired.filter((column) => !column.from.isKey && !column.isGenerated);
  const values = from.key.flatMap(({ constant, name }) => (constant ? [[name, constant]] : []));
  return {
    name: from.shape.name,
    sql: stored.sql,
    stored,
    from,
    key,
    sourceKey: key.slice(values.length),
    constants: values.length === 0 ? undefined : Object.fromEntries(values),
    columns: [...key, ...rest],
  };
}

/** Two tables of the source would overwrite each other, and a table would follow itself. */
export function refuseOverlap(
  tables: readonly TargetTable[],
  isSource: (table: TargetTable) => boolean,
): void {
  const taken = new Set<string>();
  for (const table of tables) {
    const { id } = table.stored;
    if (isSource(table) || taken.has(id)) {
      const reason = isSource(table) ? 'is itself a source' : 'is the target of two tables';
      const message = `syncTables: the target of ${table.name}, ${id}, ${reason}`;
      throw invalidArgument(message);
    }
    taken.add(id);
  }
}
