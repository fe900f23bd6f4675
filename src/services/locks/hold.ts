// One granted claim to a lock. Reentrant calls share it, and the last of them releases it.
import type { Cancel } from '../../contracts/index.ts';
import { whenAborted } from '../../host/index.ts';
import type { HeldLease } from './held-lease.ts';
import type { LeaseKeeper } from './lease-keeper.ts';
import type { Activity, Shutdown } from './shutdown.ts';

export interface LockGrant {
  readonly name: string;
  readonly token: number;
  readonly holding: HeldLease;
  readonly keeper: LeaseKeeper;
}

export class Hold {
  readonly name: string;
  readonly token: number;
  readonly holding: HeldLease;
  /** True if the holder will release it after an abort. Only then does a closing member wait. */
  isAttended = false;
  /** True if it was abandoned only because the member is closing. */
  isClosed = false;
  /** Is called when the last user's `release` ends. */
  onRevoked: (() => void) | undefined;
  readonly #keeper: LeaseKeeper;
  readonly #activity: Activity;
  readonly #stopListening: Cancel;
  #users = 1;

  constructor({ holding, keeper, name, token }: LockGrant, shutdown: Shutdown) {
    this.name = name;
    this.token = token;
    this.holding = holding;
    this.#keeper = keeper;
    this.#activity = shutdown.begin();
    this.#stopListening = whenAborted(this.#activity.closing, () => {
      this.isClosed = true;
      const { code, message } = this.#activity.closing.reason;
      const closed = `this process is closing, and gives up the lock '${name}'`;
      this.abandon(code === 'ERR_CLOSED' ? closed : message);
      if (!this.isAttended) this.#activity.end();
    });
    holding.onLost = () => {
      if (this.isClosed) return;
      this.#stopListening();
      this.#activity.end();
    };
  }

  share(): this {
    this.#users++;
    return this;
  }

  /**
   * Signals the holder to stop, and stops renewing. It does not release the lock: the work may
   * still be running, so the next holder must wait until the work ends or the lease expires.
   */
  abandon(reason: string): void {
    this.#keeper.abandon(this.holding, reason);
  }

  /** Each user calls it once. It never rejects. */
  async release(): Promise<void> {
    if (--this.#users > 0) return;
    this.#stopListening();
    await this.#keeper.revoke(this.holding);
    this.onRevoked?.();
    this.#activity.end();
  }
}
