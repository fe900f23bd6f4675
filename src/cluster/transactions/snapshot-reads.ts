// The reads of one attempt of a transaction. The first one is linearizable, and all others see its
// revision. So the function never sees a state that did not exist, and a transaction that only
// reads, or that throws, needs no commit to be serializable.
import type { ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { KeyCondition, KeyName, KvAnswer, KvProposer } from '../../kv/index.ts';
import type { Version } from '../../versions/index.ts';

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
  readonly #versions = new Map<string, Promise<Version | undefined>>();
  #first: Promise<KvAnswer> | undefined;

  constructor(proposer: KvProposer, wait: () => WaitOptions) {
    this.#proposer = proposer;
    this.#wait = wait;
  }

  /** Reads each key once. Resolves with undefined if the key does not exist. */
  get(name: KeyName): Promise<Version | undefined> {
    const known = this.#versions.get(nameOf(name));
    if (known !== undefined) return known;
    const reading = this.#record(name);
    this.#versions.set(nameOf(name), reading);
    return reading;
  }

  async #record(name: KeyName): Promise<Version | undefined> {
    this.pending++;
    try {
      const version = await this.#read(name);
      this.conditions.push({ ...name, revision: version?.revision ?? 0 });
      return version;
    } catch (error) {
      this.failure ??= { error };
      throw error;
    } finally {
      this.pending--;
    }
  }

  async #read(name: KeyName): Promise<Version | undefined> {
    const query = { type: 'get', ...name } as const;
    if (this.#first === undefined) {
      this.#first = this.#proposer.read(query, this.#wait());
      return (await this.#first).versions[0];
    }
    const { revision } = await this.#first;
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
