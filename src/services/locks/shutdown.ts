// Learns when the member begins to close, and keeps it open until locks and places in lines have
// been given back. It listens only while something is under way, so idle `Locks` can be collected.
import type { Cancel } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { GrantFeed } from './lock-options.ts';

/** Something that the member waits for when it closes. */
export interface Activity {
  /** Aborts with ERR_CLOSED when the member begins to close, or has stopped. */
  readonly closing: AbortSignal;
  /** It may be called more than once. */
  readonly end: Cancel;
}

export class Shutdown {
  readonly #feed: GrantFeed;
  readonly #activities = new Set<Activity>();
  #controller = new AbortController();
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

  readonly #close = (): Promise<void> | undefined => {
    const details = { outcome: 'not-applied' } as const;
    this.#controller.abort(new CoxswainError('ERR_CLOSED', 'the member was closed', details));
    if (this.#activities.size === 0) return undefined;
    return new Promise((resolve) => {
      this.#drained = resolve;
    });
  };

  #end(activity: Activity): void {
    if (!this.#activities.delete(activity) || this.#activities.size > 0) return;
    this.#unsubscribe?.();
    this.#drained?.();
    // The feed may get another member. If it does not, the next activity is told at once.
    if (this.#controller.signal.aborted) this.#controller = new AbortController();
  }
}
