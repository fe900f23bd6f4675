// Tells a table of the target that was replaced from one that was only altered.
//
// MariaDB and MySQL give a table a new identity in both cases. A copy would undo what others have
// written to an altered table, so a table with another definition is copied only if it is empty.
import type { Logger } from '../../contracts/index.ts';
import { hashText } from '../shared/sql-text.ts';
import type { SinkSession } from './dialect.ts';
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
  { rows }: SinkSession<Column>,
  table: TargetTable<Column>,
  known: Marks,
  marks: Marks,
): SinkWork<TableFate> {
  const now = marks.get(table.stored.id) ?? [];
  const lost = (known.get(table.stored.id) ?? []).filter((mark) => !now.includes(mark));
  if (lost.length === 0) return 'unchanged';
  if (lost.every(isDefinition)) return 'altered';
  if (!lost.some(isDefinition) || now.length === 0) return 'replaced';
  return (yield* wait(rows.readLastKey(table))) === undefined ? 'replaced' : 'rebuilt';
}

function isDefinition(mark: string): boolean {
  return mark.startsWith(DEFINITION);
}

export function warnOfRebuilt(logger: Logger, database: string, table: string): void {
  const cause = `${database}: table ${table} was altered, or replaced by one of another definition`;
  logger.warn({ table }, `${cause}. It keeps its rows; if it was replaced, call copy()`);
}
