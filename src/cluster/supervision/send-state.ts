// Logs an encoded state in chunks, one at a time, for a repair or for a new version.
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import type { ClusterCommand } from '../machines/commands.ts';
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
 * the time for a piece follows the time that the last one took, within these limits.
 */
const TIMEOUT_MS = { min: 500, max: 10_000 };

/** A piece may be logged twice. Rejects with an error that no retry can end. */
export async function sendState(
  { chunkBytes, clock, node, signal }: SendDeps,
  chunks: Iterable<Uint8Array>,
  entryOf: (piece: StatePiece) => ClusterCommand,
  isCurrent: () => boolean,
): Promise<void> {
  const pieces = piecesOf(chunks, chunkBytes);
  let timeoutMs = TIMEOUT_MS.min;
  for (let piece = pieces.next().value; piece !== undefined && isCurrent() && !signal.aborted; ) {
    const startMs = clock.now();
    try {
      await node.propose(entryOf(piece), { signal, timeoutMs });
      piece = pieces.next().value;
    } catch (error) {
      if (!(error instanceof CoxswainError && error.retryable)) throw error;
      await pause(clock, RESEND_MS, signal);
    }
    const nextMs = Math.ceil(2 * (clock.now() - startMs));
    timeoutMs = Math.min(Math.max(nextMs, TIMEOUT_MS.min), TIMEOUT_MS.max);
  }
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
