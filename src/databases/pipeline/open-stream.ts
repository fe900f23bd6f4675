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
import { claimTables, type SinkOwner, withSinkRecord } from './sink-record.ts';
import { type SessionParts, StreamSession } from './stream-session.ts';

export interface OpenParts extends SessionParts {
  /** Undefined: tables are copied again after lost changes only if the source is still current. */
  readonly onLost: 'resync' | 'stop' | undefined;
  /** Undefined for an SQL sink, which has a registry of its own. */
  readonly owner: SinkOwner | undefined;
  /** The tables that the source has described without some columns, so that they are incomplete. */
  readonly findNarrowed: (() => readonly SuspendedTable[]) | undefined;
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
  const { accepting, firstPhase, owner, sink, source, status, stream } = parts;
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
  const record = owner && (await claimTables(parts, owner, position, order, signal));
  const opened = await openSource(parts, position.cursor, { isPartial }, signal);
  const { cursor, incomplete } = opened;
  const suspended = [...tables.suspended, ...(opened.uncaptured ?? [])];
  const skipped = suspended.map(({ table }) => table);
  const stored = readProgress(position.progress);
  const copies = suspendCopies(beginCopies(stored, incomplete, firstPhase), skipped);
  const progress = record === undefined ? copies : withSinkRecord(copies, record);
  const text = writeProgress(progress);
  if (cursor !== position.cursor || incomplete.length > 0 || text !== writeProgress(stored)) {
    await sink.apply({ from: position.cursor, to: cursor, progress: text, changes: [] }, signal);
  }
  await parts.replaceStreams?.(signal);
  const waiting = deferred.filter(({ table }) => !skipped.includes(table));
  const narrowed = (parts.findNarrowed?.() ?? []).filter(({ table }) => !skipped.includes(table));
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
    deferred: [...waiting, ...narrowed],
    converter: new RowConverter(parts.converters, description.tables),
  });
}

async function openSource(
  { logger, onLost, source, stream }: OpenParts,
  cursor: string | undefined,
  options: DescribeOptions,
  signal: AbortSignal,
): Promise<OpenedSource> {
  try {
    return await source.open(cursor, stream, signal, options);
  } catch (error) {
    const isLost = error instanceof CoxswainError && error.code === 'ERR_COMPACTED';
    if (!isLost || onLost === 'stop') throw error;
    if (onLost === undefined && sourceErrorKind(error) !== 'still current') {
      const risk = 'The target may have rows that this source lacks, so the stream has stopped';
      const remedy =
        "Check the option from; to copy this source anyway, pass onLost: 'resync' once";
      throw new CoxswainError('ERR_COMPACTED', `${error.message}. ${risk}. ${remedy}`);
    }
    logger.warn({ stream }, `all tables are copied again: ${error.message}`);
    return source.open(undefined, stream, signal, options);
  }
}
