// What a stream has to remember in a sink that is no SQL database, so that it never destroys rows
// that it has not written. Every sink stores the progress of the copies, so the record is part of
// that. Earlier releases take it for a sweep of a table that they do not have, and keep it.
import type { ChangeSink, StreamPosition } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type CopyProgress, type CopyStep, readProgress } from '../shared/copy-progress.ts';
import { foreignRows, keptRows } from '../sink/ownership.ts';

export interface SinkRecord {
  /** The places that hold this stream's rows. */
  readonly places: readonly string[];
  /** Whether the last start had `deletes: 'keep'`. */
  readonly keepsRows?: true | undefined;
  readonly cutOverAtMs?: number | undefined;
}

export interface SinkOwner {
  readonly deletes: 'sweep' | 'keep' | undefined;
  /** Where the sink has the rows of each table of the stream, by the name of that table. */
  readonly places: ReadonlyMap<string, string>;
}

type RecordStep = CopyStep & { readonly record?: SinkRecord };

export function readSinkRecord(progress: readonly RecordStep[]): SinkRecord | undefined {
  return progress.find(({ record }) => record !== undefined)?.record;
}

export function withSinkRecord(progress: readonly RecordStep[], record: SinkRecord): CopyProgress {
  const step: RecordStep = { table: '', phase: 'deletes', record };
  return [step, ...progress.filter((each) => each.record === undefined)];
}

/** Refuses tables that belong to somebody else. Returns the record that makes them the stream's. */
export async function claimTables(
  { sink, stream }: { readonly sink: ChangeSink; readonly stream: string },
  { deletes, places }: SinkOwner,
  { cursor, progress }: StreamPosition,
  tables: readonly string[],
  signal: AbortSignal,
): Promise<SinkRecord> {
  const all = [...places.values()];
  // A stream that an earlier release has begun has no record.
  const before = readSinkRecord(readProgress(progress)) ?? {
    places: cursor === undefined ? [] : all,
  };
  if (before.cutOverAtMs !== undefined) throw wasCutOver(stream, before.cutOverAtMs);
  const filled: string[] = [];
  for (const table of deletes === undefined ? tables : []) {
    if (!before.keepsRows && before.places.includes(places.get(table) ?? table)) continue;
    const keys = await sink.readKeys({ table, after: undefined, limit: 1 }, signal);
    if (keys.length > 0) filled.push(table);
  }
  if (filled.length > 0) throw (before.keepsRows ? keptRows : foreignRows)('the target', filled);
  // A table that is suspended has not been looked at.
  const own = [...places].flatMap(([table, place]) =>
    tables.includes(table) || (!before.keepsRows && before.places.includes(place)) ? place : [],
  );
  return { places: own, keepsRows: deletes === 'keep' || undefined };
}

function wasCutOver(stream: string, atMs: number): CoxswainError {
  const when = new Date(atMs).toISOString();
  const fact = `the target was cut over at ${when}, and belongs to the application now`;
  const call = `clearCutOver(to, { name: ${JSON.stringify(stream)} })`;
  return new CoxswainError('ERR_CUT_OVER', `${fact}; to let a stream overwrite it, call ${call}`);
}

/** Returns the stream's record if it was cut over. It claims the stream to read that record. */
export async function findCutOver(
  sink: ChangeSink,
  stream: string,
  signal: AbortSignal,
): Promise<{ readonly cursor: string | undefined; readonly record: SinkRecord } | undefined> {
  // `cutOver` refuses a sink that it cannot compare.
  if (sink.findDifferent === undefined) return undefined;
  const { cursor, progress } = await sink.open(stream, undefined, signal);
  const record = readSinkRecord(readProgress(progress));
  return record?.cutOverAtMs === undefined ? undefined : { cursor, record };
}
