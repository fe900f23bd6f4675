// A `KvClient` without a schema. Its writes wait behind those of the same namespace that an
// asynchronous schema of another client is still checking.
import type { WaitOptions } from '../../contracts/index.ts';
import {
  KvClient,
  type KvClientOptions,
  type KvCommand,
  type KvProposer,
  type WriteOptions,
  type Written,
} from '../../kv/index.ts';
import { AnswerCopier } from '../../node/index.ts';
import type { WriteOrder } from './write-order.ts';

export class PlainClient<V> extends KvClient<V> {
  readonly #order: WriteOrder;
  readonly #namespace: string;

  constructor(options: KvClientOptions<V>, order: WriteOrder) {
    super(options);
    this.#order = order;
    this.#namespace = options.namespace;
  }

  override set(key: string, value: V, options?: WriteOptions): Promise<Written> {
    return this.#queued()?.set(key, value, options) ?? super.set(key, value, options);
  }

  override update(key: string, value: V, options?: WriteOptions): Promise<Written> {
    return this.#queued()?.update(key, value, options) ?? super.update(key, value, options);
  }

  override delete(key: string, options?: WriteOptions): Promise<Written> {
    return this.#queued()?.delete(key, options) ?? super.delete(key, options);
  }

  override rollback(key: string, version: number, options?: WriteOptions): Promise<Written> {
    return this.#queued()?.rollback(key, version, options) ?? super.rollback(key, version, options);
  }

  /** Returns a client that encodes a write now, and sends it in order; or none if none waits. */
  #queued(): KvClient<V> | undefined {
    const namespace = this.#namespace;
    if (!this.#order.isBusy(namespace)) return undefined;
    const direct = this.proposer;
    const send = (command: KvCommand, left?: WaitOptions) => direct.propose(command, left);
    const proposer: KvProposer = {
      propose: (command, options) => {
        // A codec may return the caller's own bytes.
        const checked = new AnswerCopier().copy(command);
        return this.#order.send({ call: 'propose', namespace, options, checked, send });
      },
      read: (query, options) => direct.read(query, options),
    };
    return new KvClient({ ...KvClient.optionsOf(this), proposer });
  }
}
