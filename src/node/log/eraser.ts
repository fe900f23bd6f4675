// The node's part in a purge: it removes kept results, the log so far, and earlier snapshots.
import type { Storage } from '../../contracts/index.ts';
import { MAX_TIMER_MS } from '../../lib/check-arguments.ts';
import type { SessionApplier } from '../machine/session-applier.ts';
import type { Requests } from '../requests/requests.ts';
import { LogReplacement, type LogReplacementParts } from './log-replacement.ts';

export interface EraserParts extends LogReplacementParts {
  readonly options: { readonly storage: Pick<Storage, 'log'> };
  readonly requests: Pick<Requests<never, unknown>, 'waitFor'>;
  readonly sessions: Pick<SessionApplier<never, unknown>, 'dropResultsBefore'>;
}

export class Eraser {
  readonly #parts: EraserParts;

  constructor(parts: EraserParts) {
    this.#parts = parts;
  }

  dropResultsBefore(index: number): void {
    this.#parts.sessions.dropResultsBefore(index);
  }

  /**
   * Replaces the present log with a whole snapshot. `beforeTrim` can read all of those entries. The
   * stores delete their files later, so the result tells whether the log's files are gone.
   */
  async replaceLog(beforeTrim: () => Promise<void>, signal: AbortSignal): Promise<() => boolean> {
    const { options, queue, requests } = this.#parts;
    const until = (look: () => boolean) =>
      requests.waitFor(() => look() || undefined, { signal, timeoutMs: MAX_TIMER_MS });
    const isDeleted = await options.storage.log.seal?.();
    signal.throwIfAborted();
    const replacement = new LogReplacement(this.#parts);
    await until(() => replacement.isApplied);
    await beforeTrim();
    signal.throwIfAborted();
    await until(() => {
      replacement.advance(true);
      return replacement.hasSnapshot && replacement.isTrimmed;
    });
    // A crash may have left earlier snapshots beside one that is new enough.
    queue.push({ type: 'snapshot-released' });
    return isDeleted ?? (() => true);
  }
}
