// Makes the calls of a load on keys, in a member's process.
import { jsonValues, type KvClient, type KvProposer, proposeWrites } from 'coxswain/kv';
import type { ProcessResult } from '../processes/messages.ts';
import { measureLoad } from '../processes/serve-loads.ts';
import type { Act } from '../rows/services.ts';
import { type KeysLoad, keyName, keyNumber, keyValue, NAMESPACE } from './workload.ts';

export class KeyCaller {
  readonly #proposer: KvProposer;
  readonly #client: KvClient<object>;
  /** For each key, the revision of this process's last write. */
  #revisions = new Float64Array(0);
  #calls = 0;

  constructor(proposer: KvProposer, client: KvClient<object>) {
    this.#proposer = proposer;
    this.#client = client;
  }

  measure(load: KeysLoad): Promise<ProcessResult> {
    if (this.#revisions.length < load.keys) this.#revisions = new Float64Array(load.keys);
    return load.operation === 'fill' ? this.#fill(load) : measureLoad(this.#actOf(load), load);
  }

  #actOf({ keys, operation, valueBytes }: KeysLoad): Act {
    const [client, revisions] = [this.#client, this.#revisions];
    if (operation === 'get') {
      return async () => {
        const key = keyName(keyNumber(this.#calls++, keys));
        if ((await client.get(key)) === undefined) throw new Error(`${key} is missing`);
      };
    }
    return async () => {
      const n = keyNumber(this.#calls++, keys);
      const options = operation === 'set' ? undefined : { ifRevision: revisions[n] ?? 0 };
      revisions[n] = (await client.set(keyName(n), keyValue(n, valueBytes), options)).revision;
    };
  }

  async #fill({ clients, fillWrites, keys, valueBytes }: KeysLoad): Promise<ProcessResult> {
    const codec = jsonValues<object>();
    let next = 0;
    const writeSome = async () => {
      while (next < keys) {
        const length = Math.min(fillWrites, keys - next);
        const numbers = Array.from({ length }, () => keyNumber(next++, keys));
        const writes = numbers.map((n) => ({
          namespace: NAMESPACE,
          key: keyName(n),
          content: codec.encode(keyValue(n, valueBytes)),
          contentType: 'application/json',
        }));
        const { revision } = await proposeWrites(this.#proposer, { writes });
        for (const [at, n] of numbers.entries()) this.#revisions[n] = revision - length + 1 + at;
      }
    };
    await Promise.all(Array.from({ length: clients }, writeSome));
    return { perSecond: 0, p50Ms: 0, p99Ms: 0, maxMs: 0, answered: keys };
  }
}
