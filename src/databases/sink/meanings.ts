// Keeps a target from giving a value another meaning. Only the application knows what its values
// mean, and `verify` cannot tell: the target reads them in the same way when it compares them.
import type { Change, RejectedRow } from '../../contracts/index.ts';
import type { MixedChange } from '../shared/converters.ts';
import type { Misreading, SinkDialect } from './dialect.ts';
import type { Introspection } from './introspect.ts';
import { baseTypeOf, type SourceColumn, type StoredColumn, type TargetColumn } from './schema.ts';

/** Returns an objection for each ambiguous pair of types, with all columns that have it. */
export function checkMeanings<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  { source, tables }: Introspection<Column>,
): readonly string[] {
  const columnsByProblem = new Map<string, string[]>();
  for (const { columns, name } of tables) {
    for (const column of columns) {
      const problem = findProblem(dialect, column, source.catalog?.zone);
      if (problem === undefined) continue;
      const names = columnsByProblem.get(problem) ?? [];
      names.push(`${name}.${column.source}`);
      columnsByProblem.set(problem, names);
    }
  }
  return [...columnsByProblem].map(
    ([problem, names]) => `${dialect.label}: for ${names.join(', ')}, ${problem}`,
  );
}

function findProblem<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  column: TargetColumn<Column>,
  zone: string | undefined,
): string | undefined {
  const { converter, isKey } = column.from;
  const [before, after] = [hasZone(column.from), dialect.hasZone?.(column)];
  const areTimes = before !== undefined && after !== undefined;
  if (typeof converter === 'object' && areTimes && before === after) {
    const fact = `both types have ${before ? 'a' : 'no'} zone, so { zone } would move each time`;
    return `${fact}; give only the other columns that converter`;
  }
  const found =
    areTimes && before !== after ? misreadTime(before, zone) : dialect.findMisreading?.(column);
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

/** Returns undefined unless every value is a date with a time. */
function hasZone(column: SourceColumn): boolean | undefined {
  const type =
    column.dialect === 'postgres' || column.dialect === 'mysql' ? baseTypeOf(column) : '';
  return type.startsWith('timestamp') ? /^timestamptz| with time zone/.test(type) : undefined;
}

/**
 * Times travel in UTC, which is what the application sees only if its server is in UTC. Drivers
 * read and write a local time in the zone of their process, whatever zone the server has.
 */
function misreadTime(isInstant: boolean, zone: string | undefined): Misreading | undefined {
  const other = zone ?? zoneOfProcess();
  if (other === undefined) return undefined;
  const reading = isInstant ? 'an instant as its time in UTC' : 'a local time as a time in UTC';
  const owner = zone === undefined ? "this process's" : "the source's";
  return {
    reads: `${reading}, but ${owner} time zone is ${other}`,
    answers: "the application's zone, as in { zone: 'Europe/Berlin' }",
  };
}

/** Undefined for UTC. A zone such as that of London equals UTC in one season. */
function zoneOfProcess(): string | undefined {
  const isUtc = [0, 6].every((month) => new Date(2025, month).getTimezoneOffset() === 0);
  return isUtc ? undefined : (new Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'not UTC');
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
