// Keeps the entries of an index equal to the keys: it lists them at one revision, and then follows
// their changes. If those are no longer stored, it builds new entries, and swaps them in when they
// are complete.
//
// It does not use `watch`, because it must know when it is up to date. A watcher sleeps while other
// keys change, and cannot tell that from lagging behind.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, whenAborted } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { KvClient } from '../client/kv-client.ts';
import { decodeAmongOthers, type KvVersion, type ValueCodec } from '../client/value-codec.ts';
import type { WatchedMachine } from '../client/watch.ts';
import type { Ended, WatchedNames } from '../machine/watchers.ts';
import { IndexEntries } from './index-entries.ts';

export interface FollowerParts<V> {
  readonly client: KvClient<V>;
  readonly machine: WatchedMachine;
  readonly codec: ValueCodec<V>;
  readonly namespace: string;
  readonly prefix: string;
  readonly clock: Pick<Clock, 'after'>;
  /** Puts one version into the entries. It does not throw. */
  readonly add: (entries: IndexEntries, version: KvVersion<V>) => void;
}

const DELAYS = { firstMs: 20, maxMs: 1000 };

export class IndexFollower<V> {
  entries: IndexEntries = new IndexEntries();
  /** Why the last attempt to list the keys has failed. */
  failure: unknown;
  readonly #parts: FollowerParts<V>;
  readonly #watched: WatchedNames;
  readonly #ending = new AbortController();
  #revision = 0;
  /** True while nothing has changed since `#revision`, as far as the machine knows. */
  #isAsleep = false;

  constructor(parts: FollowerParts<V>) {
    this.#parts = parts;
    this.#watched = { name: `${parts.namespace}/${parts.prefix}`, isPrefix: true };
    this.#run().catch((error: unknown) => this.end(error));
  }

  /** Aborts when the index has ended, with the reason. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  /** True if the entries include every change up to this revision. */
  includes(revision: number): boolean {
    if (!this.#isAsleep) return false;
    if (revision <= this.#revision) return true;
    const { machine } = this.#parts;
    return (machine.confirm?.(this.#revision, this.#watched) ?? machine.revision) >= revision;
  }

  end(reason: unknown): void {
    this.#ending.abort(reason);
    this.#isAsleep = false;
    this.entries = new IndexEntries();
  }

  async #run(): Promise<void> {
    for (let failures = 1; !this.ended.aborted; failures++) {
      try {
        await this.#build();
        [failures, this.failure] = [1, undefined];
        await this.#follow();
      } catch (error) {
        const mayPass = error instanceof CoxswainError && error.retryable;
        if (!mayPass && (error as CoxswainError).code !== 'ERR_COMPACTED') throw error;
        this.failure = error;
        await pause(this.#parts.clock, retryDelayMs(failures, DELAYS, 1), this.ended);
      }
    }
  }

  async #build(): Promise<void> {
    const { add, client, prefix } = this.#parts;
    const list = client.list(prefix, { signal: this.ended });
    const revision = await list.revision();
    const entries = new IndexEntries();
    for await (const version of list) add(entries, version);
    if (!this.ended.aborted) [this.entries, this.#revision] = [entries, revision];
  }

  async #follow(): Promise<void> {
    const { add, codec, machine } = this.#parts;
    while (!this.ended.aborted) {
      const change = machine.changeAfter(this.#revision, this.#watched);
      if (change === undefined) {
        const ended = await this.#sleep();
        if (ended !== undefined) throw ended.fault ?? memberClosed();
        continue;
      }
      for (const version of change.versions) add(this.entries, decodeAmongOthers(version, codec));
      this.#revision = change.revision;
    }
  }

  async #sleep(): Promise<Ended | undefined> {
    const cancels: Cancel[] = [];
    try {
      return await new Promise((resolve) => {
        const wake = (seen: number, ended?: Ended) => {
          this.#isAsleep = false;
          this.#revision = Math.max(this.#revision, seen);
          resolve(ended);
        };
        this.#isAsleep = true;
        cancels.push(this.#parts.machine.onChange(this.#watched, wake));
        cancels.push(whenAborted(this.ended, () => wake(0)));
      });
    } finally {
      for (const cancel of cancels) cancel();
    }
  }
}

function memberClosed(): CoxswainError {
  const message = 'the member or the client that fed this index was closed';
  return new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied' });
}
