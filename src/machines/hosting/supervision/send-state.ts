// Logs an encoded state in pieces, for a repair or for a new version.
//
// Members ignore a piece that does not follow its predecessor. So of the pieces that are sent
// together, only those count that the log has in order, and the rest is sent again (go-back-N).
import { CoxswainError } from '../../../errors.ts';
import { pause } from '../../../host/index.ts';
import type { ClusterCommand } from '../core/commands.ts';
import type { SupervisionDeps } from './dependencies.ts';

export interface StatePiece {
  /** Counts from 0. */
  readonly part: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

export interface SendDeps extends Pick<SupervisionDeps, 'clock' | 'node' | 'signal'> {
  readonly chunkBytes: number;
}

const RESEND_MS = 100;
/**
 * A piece is lost if the link to the leader breaks, and a paused machine cannot wait for long. So
 * the time for a round follows the time that the last one took, within these limits.
 */
const TIMEOUT_MS = { min: 500, max: 10_000 };
const MAX_PIECES_PER_ROUND = 8;
/** Other writes wait behind a round, so rounds grow only while they are faster than this. */
const FAST_ROUND_MS = 150;

/** A piece may be logged twice. Rejects with an error that no retry can end. */
export async function sendState(
  { chunkBytes, clock, node, signal }: SendDeps,
  chunks: Iterable<Uint8Array>,
  entryOf: (piece: StatePiece) => ClusterCommand,
  isCurrent: () => boolean,
): Promise<void> {
  const pieces = piecesOf(chunks, chunkBytes);
  const unlogged: StatePiece[] = [];
  let timeoutMs = TIMEOUT_MS.min;
  for (let most = 1; isCurrent() && !signal.aborted;) {
    while (unlogged.length < most) {
      const { value: piece } = pieces.next();
      if (piece === undefined) break;
      unlogged.push(piece);
    }
    if (unlogged.length === 0) return;
    const startMs = clock.now();
    const round = unlogged.slice(0, most);
    const sent = round.map(async (piece) => node.propose(entryOf(piece), { signal, timeoutMs }));
    const logged = countInOrder(await Promise.allSettled(sent));
    unlogged.splice(0, logged);
    if (logged < round.length) await pause(clock, RESEND_MS, signal);
    const tookMs = clock.now() - startMs;
    if (logged < round.length) most = 1;
    else
      most =
        tookMs < FAST_ROUND_MS ? Math.min(most + 1, MAX_PIECES_PER_ROUND) : Math.ceil(most / 2);
    timeoutMs = Math.min(Math.max(Math.ceil(2 * tookMs), TIMEOUT_MS.min), TIMEOUT_MS.max);
  }
}

/** How many of the first pieces the log has in order. Throws an error that no retry can end. */
function countInOrder(ends: readonly PromiseSettledResult<{ readonly index: number }>[]): number {
  let last = 0;
  for (const [at, end] of ends.entries()) {
    if (end.status === 'rejected') {
      if (end.reason instanceof CoxswainError && end.reason.retryable) return at;
      throw end.reason;
    }
    if (end.value.index < last) return at;
    last = end.value.index;
  }
  return ends.length;
}

/** Reads one chunk ahead, to know the last piece. */
function* piecesOf(chunks: Iterable<Uint8Array>, most: number): Generator<StatePiece, undefined> {
  let bytes: Uint8Array | undefined;
  let part = 0;
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += most) {
      if (bytes !== undefined) yield { part: part++, bytes, isLast: false };
      bytes = chunk.subarray(at, at + most);
    }
  }
  if (bytes !== undefined) yield { part, bytes, isLast: true };
  return undefined;
}
