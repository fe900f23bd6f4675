// One run of a transaction's function: the `tx` that it gets, and the writes that it collects.
import { CoxswainError } from '../../../errors.ts';
import { isThenable } from '../../../host/index.ts';
import type { KeyName, KvProposer, Write } from '../../../kv/index.ts';
import { checkCommand } from '../../../kv/internal.ts';
import { BOOLEAN, checkArgument, checkOptions, type Rule } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { Version } from '../../../versions/index.ts';
import { andThen, type MaybeAsync } from '../value-schema.ts';
import { decodeValue, encodeValue, formatOf, type KeyFormat } from './key-format.ts';
import { nameOf, type SnapshotReads } from './snapshot-reads.ts';
import type { KeyTransaction, TransactionSetOptions, TransactionWork } from './transaction.ts';

export interface AttemptParts {
  /** Clients must have this proposer. */
  readonly proposer: KvProposer;
  readonly reads: SnapshotReads;
  /** The longest command that the cluster may take. */
  readonly maxBytes: number;
  /** Is called before each read. */
  readonly reading: (namespace: string) => void;
}

/** Undefined stands for the deletion of a key that does not exist, which needs no write. */
type BufferedWrite = MaybeAsync<Write | undefined>;

/** The limit of a command of `KvMachine`, for its writes and for its conditions. */
export const MAX_KEYS = 1024;
const KEY: Rule = {
  accepted: 'a string that is not empty',
  accepts: (value) => typeof value === 'string' && value !== '',
};

export class TransactionAttempt {
  readonly #parts: AttemptParts;
  /** The last write of each key. */
  readonly #writes = new Map<string, BufferedWrite>();
  /** The length of each content among those writes. */
  readonly #lengths = new Map<string, number>();
  #writtenBytes = 0;
  /** The keys that have lost their TTL and their lease in this transaction. */
  readonly #permanent = new Set<string>();
  /** All writes that wait for a schema or a read, also those that a later one has replaced. */
  readonly #preparing: Promise<unknown>[] = [];
  /** The calls of `tx.get` that have not settled. */
  readonly #getting = new Set<KeyName>();
  /**
   * It is `abandoned` if the function has returned before its reads, which fails the call. The work
   * that is left behind then gets no errors, because nothing would handle them.
   */
  #state: 'open' | 'ended' | 'abandoned' = 'open';

  constructor(parts: AttemptParts) {
    this.#parts = parts;
  }

  /** Rejects with whatever `work` throws, and with the errors of its writes. */
  async run<T>(work: TransactionWork<T>): Promise<{ value: T; writes: readonly Write[] }> {
    const tx = { get: this.#get, set: this.#set, delete: this.#delete } as KeyTransaction;
    let value: T;
    try {
      value = await work(tx);
    } finally {
      this.end();
    }
    for (const name of this.#getting) {
      this.#state = 'abandoned';
      throw invalidArgument(
        `transaction: the function returned before tx.get of ${nameOf(name)} had finished, so ` +
          'nothing was written. Await every tx.get, and use for…of in place of forEach',
      );
    }
    await Promise.all(this.#preparing);
    const writes = await Promise.all(this.#writes.values());
    return { value, writes: writes.filter((write) => write !== undefined) };
  }

  /** From now on, `tx` refuses its calls. */
  end(): void {
    if (this.#state === 'open') this.#state = 'ended';
  }

  readonly #get = (target: unknown, key: string, ...rest: unknown[]): Promise<unknown> => {
    if (this.#state === 'ended') return Promise.reject(usedAfterEnd('tx.get'));
    const format = this.#check('tx.get', target, key, rest);
    // These throw at once, which ends a loop that would otherwise fill the heap with promises.
    this.#parts.reads.requireRoom();
    this.#requireFewReads();
    const getting = this.#valueOf(format, key);
    // A call that is not awaited fails the transaction, and must not end the process as well.
    getting.catch(() => undefined);
    return getting;
  };

  async #valueOf(format: KeyFormat, key: string): Promise<unknown> {
    const name = { namespace: format.namespace, key };
    this.#getting.add(name);
    try {
      const isWritten = this.#writes.has(nameOf(name));
      const version = isWritten
        ? versionOf(await this.#writes.get(nameOf(name)))
        : await this.#read(name);
      return version && (await decodeValue(format, version));
    } finally {
      this.#getting.delete(name);
    }
  }

  readonly #set = (target: unknown, key: string, value: unknown, options: unknown = {}): void => {
    if (this.#state === 'abandoned') return;
    const format = this.#check('tx.set', target, key, []);
    checkOptions('tx.set', options, { keepTtl: BOOLEAN });
    const { by, codec, namespace } = format;
    if (value === undefined || isThenable(value)) {
      const advice = value === undefined ? 'undefined; use tx.delete' : 'a promise; await it first';
      throw invalidArgument(`tx.set: the value of ${namespace}/${key} is ${advice}`);
    }
    const { contentType } = codec;
    const name = { namespace, key };
    // An earlier write of this transaction may have made the key permanent, or deleted it.
    const keepsLifetime =
      (options as TransactionSetOptions).keepTtl === true && !this.#permanent.has(nameOf(name));
    const more = {
      ...(contentType !== undefined && { contentType }),
      ...(keepsLifetime && { keepsLifetime }),
      ...authorOf(by),
    };
    this.#plan(name, () =>
      andThen(encodeValue(format, key, value), (content) => {
        const write = { namespace, key, content, ...more };
        checkCommand({ type: 'write', writes: [write] });
        this.#count(name, content.length);
        return write;
      }),
    );
    if (!keepsLifetime) this.#permanent.add(nameOf(name));
  };

  readonly #delete = (target: unknown, key: string, ...rest: unknown[]): void => {
    if (this.#state === 'abandoned') return;
    const { by, namespace } = this.#check('tx.delete', target, key, rest);
    const name = { namespace, key };
    // The machine refuses to delete a key that does not exist.
    const write = { ...name, delete: true, ...authorOf(by) };
    this.#plan(name, () => this.#read(name).then((version) => version && write));
    this.#count(name, undefined);
    this.#permanent.add(nameOf(name));
  };

  /** Counts the content of a key in place of its earlier one. Undefined is for a deletion. */
  #count(name: KeyName, length: number | undefined): void {
    const id = nameOf(name);
    this.#writtenBytes += (length ?? 0) - (this.#lengths.get(id) ?? 0);
    if (length === undefined) this.#lengths.delete(id);
    else this.#lengths.set(id, length);
    const { maxBytes, reads } = this.#parts;
    if (this.#writtenBytes <= maxBytes) return;
    const message =
      `transaction: its values take over ${maxBytes} bytes, which is more than ` +
      'limits.maxCommandBytes allows; split it';
    reads.refuse(new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' }));
  }

  /** The commit would be refused, after all those reads. */
  #requireFewReads(): void {
    const { reads } = this.#parts;
    if (this.#lengths.size > 0 && reads.size > MAX_KEYS) reads.refuse(tooManyReads('more'));
  }

  #read(name: KeyName): Promise<Version | undefined> {
    this.#parts.reading(name.namespace);
    return this.#parts.reads.get(name);
  }

  #plan(name: KeyName, prepare: () => BufferedWrite): void {
    if (this.#writes.size >= MAX_KEYS && !this.#writes.has(nameOf(name))) {
      throw invalidArgument(`a transaction can write at most ${MAX_KEYS} keys; split it`);
    }
    const write = prepare();
    this.#writes.set(nameOf(name), write);
    if (!isThenable(write)) return;
    this.#preparing.push(write);
    // `run` awaits it, unless the function throws.
    write.catch(() => undefined);
  }

  #check(call: string, target: unknown, key: string, rest: readonly unknown[]): KeyFormat {
    if (this.#state === 'ended') throw usedAfterEnd(call);
    const format = formatOf(call, target, this.#parts.proposer);
    checkArgument(`${call}: key`, key, KEY);
    if (rest[0] === undefined) return format;
    throw invalidArgument(`${call} takes no options; pass them to cluster.transaction`);
  }
}

export function tooManyReads(count: number | 'more'): Error {
  return invalidArgument(
    `a transaction that writes can read or delete at most ${MAX_KEYS} keys, and its condition ` +
      `counts as one; this one has ${count}`,
  );
}

function usedAfterEnd(call: string): Error {
  return invalidArgument(
    `${call} was called after its transaction had ended. Await all work that uses tx within the ` +
      'function, and do not keep tx',
  );
}

function authorOf(by: string | undefined): { readonly by?: string } {
  return by === undefined ? {} : { by };
}

/** Returns as much of a version as decoding needs. */
function versionOf(write: Write | undefined): Version | undefined {
  if (write?.content === undefined) return undefined;
  const { content, contentType, key, namespace } = write;
  return { content, contentType, key, namespace, deleted: false, version: 0 } as Version;
}
