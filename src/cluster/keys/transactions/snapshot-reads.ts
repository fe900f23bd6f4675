// The reads of one attempt of a transaction. The first one is linearizable, and all others see its
// revision. So the function never sees a state that did not exist, and a transaction that only
// reads, or that throws, needs no commit to be serializable.
import type { ReadOptions, WaitOptions } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import type { KeyCondition, KeyName, KvProposer } from '../../../kv/index.ts';
import { readMemoryLimits } from '../../../kv/internal.ts';
import { Deque } from '../../../lib/deque.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { Version } from '../../../versions/index.ts';

/** A client aborts this signal when it finds its cluster restored or recreated. */
type ResettingProposer = KvProposer & { readonly leasesValid?: AbortSignal };

interface QueuedRead {
  readonly name: KeyName;
  readonly resolve: (version: Promise<Version | undefined>) => void;
}

/** Further reads wait here, where they take a fraction of the memory. */
const MAX_RUNNING = 1024;
/** The share of the heap for each read that waits. It takes about half of that. */
const WAITING_BYTES = 2048;

export function nameOf({ key, namespace }: KeyName): string {
  return `${namespace}/${key}`;
}

export class SnapshotReads {
  /** For each key that was read, the condition that it has not changed since. */
  readonly conditions: KeyCondition[] = [];
  /** The first read that has failed. The attempt then must not commit, whatever it has caught. */
  failure: { readonly error: unknown } | undefined;
  /** The number of reads that wait for the cluster. */
  pending = 0;
  readonly #proposer: KvProposer;
  readonly #wait: () => WaitOptions;
  readonly #replaced: AbortSignal | undefined;
  readonly #versions = new Map<string, Promise<Version | undefined>>();
  readonly #queue = new Deque<QueuedRead>();
  #maxQueued: number | undefined;
  #revision: Promise<number> | undefined;

  constructor(proposer: ResettingProposer, wait: () => WaitOptions) {
    this.#proposer = proposer;
    this.#wait = wait;
    this.#replaced = proposer.leasesValid;
  }

  /** The number of keys that were asked for. */
  get size(): number {
    return this.#versions.size;
  }

  /** Reads each key once. Resolves with undefined if the key does not exist. */
  get(name: KeyName): Promise<Version | undefined> {
    const id = nameOf(name);
    const known = this.#versions.get(id);
    if (known !== undefined) return known;
    const reading = this.pending < MAX_RUNNING ? this.#record(name) : this.#enqueue(name);
    this.#versions.set(id, reading);
    return reading;
  }

  /** Ends the attempt, whatever its function catches. */
  refuse(error: unknown): never {
    this.failure ??= { error };
    throw error;
  }

  /** Throws ERR_INVALID_OPTION if another read that waits could fill the heap. */
  requireRoom(): void {
    if (this.pending < MAX_RUNNING) return;
    this.#maxQueued ??= Math.floor(readMemoryLimits().heapBytes / WAITING_BYTES);
    if (this.#queue.length < this.#maxQueued) return;
    const message = `over ${this.#maxQueued} calls of tx.get at once do not fit into the heap`;
    this.refuse(invalidArgument(`transaction: ${message}; await them in smaller groups`));
  }

  /** A revision means another state in the history of another cluster. */
  requireSameCluster(): void {
    if (this.#replaced?.aborted !== true || this.#revision === undefined) return;
    const message = 'the cluster was restored or recreated while the transaction read';
    const details = { outcome: 'not-applied', retryable: true } as const;
    this.refuse(new CoxswainError('ERR_TRANSPORT', message, details));
  }

  #enqueue(name: KeyName): Promise<Version | undefined> {
    return new Promise((resolve) => this.#queue.push({ name, resolve }));
  }

  async #record(name: KeyName): Promise<Version | undefined> {
    this.pending++;
    try {
      const version = await this.#read(name);
      this.requireSameCluster();
      this.conditions.push({ ...name, revision: version?.revision ?? 0 });
      return version;
    } catch (error) {
      return this.refuse(error);
    } finally {
      this.pending--;
      const next = this.#queue.shift();
      next?.resolve(this.#record(next.name));
    }
  }

  async #read(name: KeyName): Promise<Version | undefined> {
    const query = { type: 'get', ...name } as const;
    if (this.#revision === undefined) {
      const first = this.#proposer.read(query, this.#wait());
      this.#revision = first.then(({ revision }) => revision);
      await this.#revision;
      return (await first).versions[0];
    }
    const revision = await this.#revision;
    // The attempt is lost, so the reads that have waited are not sent.
    if (this.failure !== undefined) throw this.failure.error;
    const options: ReadOptions = { ...this.#wait(), consistency: 'local' };
    // An old revision may have been compacted, but a key that has not changed since needs none.
    const answer = await this.#proposer
      .read({ ...query, revision }, options)
      .catch(async (error) => {
        if (error?.code !== 'ERR_COMPACTED') throw error;
        const present = await this.#proposer.read(query, options);
        if ((present.versions[0]?.revision ?? Number.POSITIVE_INFINITY) > revision) throw error;
        return present;
      });
    if (answer.revision >= revision) return answer.versions[0];
    // A machine answers for a future revision with its present state.
    const message = `the cluster went back from revision ${revision} to ${answer.revision}`;
    throw new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
  }
}
