// Keeps a target from giving a value another meaning. Only the application knows what its values
// mean, and `verify` cannot tell: the target reads them in the same way when it compares them.
import type { Change, RejectedRow } from '../../contracts/index.ts';
import type { ConvertedColumn, MixedChange } from '../shared/converters.ts';
import type { SinkDialect } from './dialect.ts';
import type { Introspection } from './introspect.ts';
import type { Feed } from './registry.ts';
import { baseTypeOf, type StoredColumn, type TargetColumn } from './schema.ts';
import { findTimeProblem, timePairOf } from './time-meanings.ts';

/**
 * Returns an objection for each ambiguous pair of types, with all columns that have it. `before`
 * has the feeds of the stream's last claim.
 */
export function checkMeanings<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  { source, tables }: Introspection<Column>,
  before: readonly Feed[],
  hasRun = false,
): readonly string[] {
  const columnsByProblem = new Map<string, string[]>();
  for (const { columns, name, stored } of tables) {
    const zones = new Map(before.find(({ table }) => table === stored.id)?.localZones);
    for (const column of columns) {
      const problem = findProblem(dialect, column, source.catalog?.zone, zones.get(column.name));
      if (problem === undefined) continue;
      const names = columnsByProblem.get(problem) ?? [];
      names.push(`${name}.${column.source}`);
      columnsByProblem.set(problem, names);
    }
  }
  const step = hasRun ? ' (after an upgrade, see docs/upgrading.md#code-for-tables)' : '';
  return [...columnsByProblem].map(
    ([problem, names]) => `${dialect.label}: for ${names.join(', ')}, ${problem}${step}`,
  );
}

function findProblem<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  column: TargetColumn<Column>,
  zone: string | undefined,
  formerZone: string | undefined,
): string | undefined {
  const times = timePairOf(dialect, column);
  if (times !== undefined) return findTimeProblem(times, column.from, zone, formerZone);
  const { converter, isKey } = column.from;
  const found = dialect.findMisreading?.(column);
  const isUuid = converter === 'uuid' || converter === 'swappedUuid';
  if (isKey && isUuid && found?.takesUuidKeys !== true) {
    if (baseTypeOf(column.from) === 'bytea') return "a key takes a UUID only in PostgreSQL's uuid";
  } else if (converter !== undefined) return undefined;
  if (found === undefined) return undefined;
  const answers = isKey && found.takesUuidKeys !== true ? '' : `${found.answers}, or `;
  const accept = found.takesUuidKeys ? found.answers : `${answers}'asIs' to accept that reading`;
  const remedy = `change the target's type, or name the meaning in the option convert`;
  return `the target would read ${found.reads}; ${remedy}, with ${accept}`;
}

/** See `ConversionRules.shownZone`. */
export function findShownZone<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  { byName, source }: Introspection<Column>,
  { name, table }: ConvertedColumn,
): string | undefined {
  const column = byName.get(table)?.columns.find((each) => each.source === name);
  const isShown = column !== undefined && timePairOf(dialect, column)?.from === 'shown';
  return isShown ? (source.catalog?.zone ?? 'UTC') : undefined;
}

export interface SortedChanges {
  readonly changes: readonly Change[];
  readonly refused: readonly Omit<RejectedRow, 'sinceMs'>[];
}

/**
 * A column of SQLite may hold both text and bytes, so its type does not show what a value means.
 * Bytes go only into a column for bytes, and text goes there only if it has no escape.
 */
export function refuseMixedValues<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  { byName, source }: Introspection<Column>,
  changes: readonly MixedChange[],
): SortedChanges {
  const { holdsBytes } = dialect;
  if (source.catalog?.dialect !== 'sqlite' || !holdsBytes) return { changes, refused: [] };
  const refused: SortedChanges['refused'][number][] = [];
  const kept = changes.filter((change) => {
    if (change.type !== 'put') return true;
    const { blobs, key, row, table } = change;
    const isBlob = (name: string) => blobs?.includes(name) ?? false;
    const column = byName.get(table)?.columns.find((each) => {
      const { converter, type } = each.from;
      if (converter !== undefined || type === 'bytea') return false;
      if (isBlob(each.source)) return !holdsBytes(each);
      return holdsBytes(each) && row[each.source]?.includes('\\');
    });
    if (column === undefined) return true;
    const [found, converter] = isBlob(column.source)
      ? ['bytes, but its target is not', 'utf8Text']
      : ['text with a backslash, but its target is', 'utf8Bytes'];
    const remedy = `name the meaning in the option convert, as with '${converter}'`;
    const message = `column ${column.source} has ${found} a column for bytes; ${remedy}`;
    refused.push({ table, key, code: 'ERR_CONVERT', message });
    return false;
  });
  return { changes: kept, refused };
}
