// Opens a stream: checks the tables, claims the stream at the sink, and continues the source from
// the cursor that the sink has stored.

import type { DescribeOptions, OpenedSource, SuspendedTable } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type ConversionRules, RowConverter } from '../shared/converters.ts';
import {
  beginCopies,
  readProgress,
  suspendCopies,
  writeProgress,
} from '../shared/copy-progress.ts';
import { sourceErrorKind } from '../shared/source-errors.ts';
import { type AcceptingOptions, raiseObjections } from './objections.ts';
import { type PreparedTables, prepareTables } from './prepare-tables.ts';
import { type SessionParts, StreamSession } from './stream-session.ts';

export interface OpenParts extends SessionParts {
  /** Whether tables are copied again when changes have been lost. */
  readonly isResynced: boolean;
  readonly converters: ConversionRules;
  readonly accepting: AcceptingOptions;
  /** Tells the open source which other streams this one has replaced, where that matters. */
  readonly replaceStreams: ((signal: AbortSignal) => Promise<void>) | undefined;
}

export interface OpenRequest {
  readonly fencingToken: number | undefined;
  /** Tables whose copies have just failed. Their changes are applied, but their copies wait. */
  readonly deferred: readonly SuspendedTable[];
  /** False at the start of a new stream, which is refused for a broken table instead. */
  readonly maySuspend: boolean;
  /** The result of `checkSetup`, if it has just run. The catalogs are then not read again. */
  readonly prepared?: PreparedTables | undefined;
}

export async function openStream(
  parts: OpenParts,
  { deferred, fencingToken, maySuspend, prepared }: OpenRequest,
  signal: AbortSignal,
): Promise<StreamSession> {
  const { accepting, firstPhase, sink, source, status, stream } = parts;
  status.enter('starting');
  // Without a sweep, nothing would make up for the deletes that a suspended table has skipped.
  const isPartial = maySuspend && firstPhase === 'sweep';
  const tables = prepared ?? (await prepareTables(source, sink, isPartial, signal));
  const { description, order } = tables;
  status.describe(description);
  const hasCursor = prepared === undefined ? await sink.hasCursor?.(stream, signal) : undefined;
  if (hasCursor !== undefined) raiseObjections(description, sink, accepting);
  const position = await sink.open(stream, fencingToken, signal);
  raiseObjections(description, sink, accepting);
  const opened = await openSource(parts, position.cursor, { isPartial }, signal);
  const { cursor, incomplete } = opened;
  const suspended = [...tables.suspended, ...(opened.uncaptured ?? [])];
  const skipped = suspended.map(({ table }) => table);
  const stored = readProgress(position.progress);
  const progress = suspendCopies(beginCopies(stored, incomplete, firstPhase), skipped);
  const text = writeProgress(progress);
  if (cursor !== position.cursor || incomplete.length > 0 || text !== writeProgress(stored)) {
    await sink.apply({ from: position.cursor, to: cursor, progress: text, changes: [] }, signal);
  }
  await parts.replaceStreams?.(signal);
  const waiting = deferred.filter(({ table }) => !skipped.includes(table));
  return new StreamSession(parts, {
    fencingToken: position.fencingToken,
    cursor,
    progress,
    rejected: position.rejected,
    description: {
      ...description,
      tables: description.tables.filter(({ name }) => !skipped.includes(name)),
    },
    order: order.filter((name) => ![...suspended, ...waiting].some(({ table }) => table === name)),
    suspended,
    deferred: waiting,
    converter: new RowConverter(parts.converters, description.tables),
  });
}

async function openSource(
  { isResynced, logger, source, stream }: OpenParts,
  cursor: string | undefined,
  options: DescribeOptions,
  signal: AbortSignal,
): Promise<OpenedSource> {
  try {
    return await source.open(cursor, stream, signal, options);
  } catch (error) {
    const isLost = error instanceof CoxswainError && error.code === 'ERR_COMPACTED';
    if (!isLost || !isResynced || sourceErrorKind(error) === 'schema only') throw error;
    logger.warn({ stream }, `all tables are copied again: ${error.message}`);
    return source.open(undefined, stream, signal, options);
  }
}
