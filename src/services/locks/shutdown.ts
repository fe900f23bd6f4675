// Graceful shutdown: keeps a closing member open until its locks and queued claims are released. It
// subscribes only while something is in progress, so idle `Locks` can be garbage collected.
import { setMaxListeners } from 'node:events';
import type { Cancel } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { GrantFeed } from './lock-options.ts';

/** An operation that a closing member waits for. */
export interface Activity {
  /** Aborts with ERR_CLOSED when the member begins to close, or has stopped. */
  readonly closing: AbortSignal;
  /** It may be called more than once. */
  readonly end: Cancel;
}

export class Shutdown {
  readonly #feed: GrantFeed;
  readonly #activities = new Set<Activity>();
  #controller = sharedController();
  #unsubscribe: Cancel | undefined;
  #drained: (() => void) | undefined;

  constructor(feed: GrantFeed) {
    this.#feed = feed;
  }

  begin(): Activity {
    const activity: Activity = { closing: this.#controller.signal, end: () => this.#end(activity) };
    this.#activities.add(activity);
    if (this.#activities.size === 1) this.#unsubscribe = this.#feed.onClosing?.(this.#close);
    return activity;
  }

  /** The feed of a recurring job passes ERR_ABORTED when only that job is stopped. */
  readonly #close = (reason?: unknown): Promise<void> | undefined => {
    const details = { outcome: 'not-applied' } as const;
    const isStop = reason instanceof CoxswainError && reason.code === 'ERR_ABORTED';
    this.#controller.abort(
      isStop ? reason : new CoxswainError('ERR_CLOSED', 'the member was closed', details),
    );
    if (this.#activities.size === 0) return undefined;
    return new Promise((resolve) => {
      this.#drained = resolve;
    });
  };

  #end(activity: Activity): void {
    if (!this.#activities.delete(activity) || this.#activities.size > 0) return;
    this.#unsubscribe?.();
    this.#drained?.();
    // The feed may be reused by another member. If it is not, the next activity aborts at once.
    if (this.#controller.signal.aborted) this.#controller = sharedController();
  }
}

/** Many calls pass this signal to the proposer, and a host's own may add a listener for each. */
function sharedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
