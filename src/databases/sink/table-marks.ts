// Tells a table of the target that was replaced from one that was only altered.
//
// In MariaDB, MySQL and SQLite, a migration often gives a table a new identity. A copy would undo
// what others have written there, so a table with another definition is copied only if it is empty.
import type { Logger } from '../../contracts/index.ts';
import { hashText } from '../shared/sql-text.ts';
import type { SinkSession } from './dialect.ts';
import { loadRegistry } from './introspect.ts';
import type { StoredColumn, TargetTable } from './schema.ts';
import { type SinkWork, wait } from './work.ts';

/** The marks of the tables, by their `id`. */
export type Marks = ReadonlyMap<string, readonly string[]>;

/** `altered` has kept its identity. `rebuilt` has not, but has another definition and rows. */
export type TableFate = 'unchanged' | 'altered' | 'rebuilt' | 'replaced';

const DEFINITION = 'def:';

export function definitionMark(definition: string): string {
  return DEFINITION + hashText(definition);
}

export function* readFate<Column extends StoredColumn>(
  { rows, streams }: SinkSession<Column>,
  table: TargetTable<Column>,
  known: Marks,
  marks: Marks,
): SinkWork<TableFate> {
  const { id } = table.stored;
  const now = marks.get(id) ?? [];
  const lost = (known.get(id) ?? []).filter((mark) => !now.includes(mark));
  if (lost.length === 0) return 'unchanged';
  if (lost.every(isDefinition)) return 'altered';
  if (!lost.some(isDefinition) || now.length === 0) return 'replaced';
  if ((yield* wait(rows.readLastKey(table))) === undefined) return 'replaced';
  // Without constants, the rows may be from the copy of another stream that has noticed first.
  const { entries } = yield* loadRegistry(streams);
  const writers = entries.filter(({ feeds }) => feeds.some((feed) => feed.table === id));
  return writers.length > 1 && !table.constants ? 'replaced' : 'rebuilt';
}

function isDefinition(mark: string): boolean {
  return mark.startsWith(DEFINITION);
}

const WARNINGS: Partial<Record<TableFate, string>> = {
  rebuilt:
    'was altered, or replaced by one of another definition. It keeps its rows; if it was ' +
    'replaced, call copy()',
  replaced: 'was replaced or rebuilt, and is copied again, which undoes the writes of others',
};

export function warnOfFate(logger: Logger, database: string, table: string, fate: TableFate): void {
  const warning = WARNINGS[fate];
  if (warning !== undefined) logger.warn({ table }, `${database}: table ${table} ${warning}`);
}
