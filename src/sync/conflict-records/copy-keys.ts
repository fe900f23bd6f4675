// Chooses the key for the copy that a decision for `both` makes. A copy is a user's key like any
// other, so it never replaces one: it takes the first free key of `key~site`, `key~site~checksum`,
// `key~site~checksum~2` and so on.
import type { Conflict } from '../../conflicts/index.ts';
import { newerSide, otherSide } from '../../conflicts/internal.ts';
import type { KeyCondition, KvClient, Write } from '../../kv/index.ts';
import { siteNameOf, type Version } from '../../versions/index.ts';
import { withSuffix } from './derived-name.ts';

export interface KeptCopy {
  readonly write: Write;
  /** Requires that the key is still free. */
  readonly condition: KeyCondition;
}

/** The hex digits of the checksum in a key. */
const CHECKSUM_DIGITS = 16;

/** One instance serves one transaction, which may write each key once. */
export class CopyKeys {
  readonly #keys: KvClient<Uint8Array>;
  readonly #batch: readonly Version[];
  /** The contents that the transaction may write, by key. */
  #claimed: Map<string, Uint8Array | undefined> | undefined;

  /** `batch` has the received versions of the transaction. */
  constructor(keys: KvClient<Uint8Array>, batch: readonly Version[] = []) {
    this.#keys = keys;
    this.#batch = batch;
  }

  /** Copies the older side. Undefined if that is a deletion, or if its copy exists already. */
  async copyOfOlder(conflict: Conflict<Uint8Array>): Promise<KeptCopy | undefined> {
    const { checksum, content, contentType, stamp } = conflict[otherSide(newerSide(conflict))];
    if (content === undefined) return undefined;
    this.#claimed ??= new Map(this.#batch.map((version) => [version.key, version.content]));
    const claimed = this.#claimed;
    const steps = [siteNameOf(stamp.dot.site), checksum.slice(0, CHECKSUM_DIGITS)];
    for (let count = 0; ; count++) {
      const suffix = [...steps, count].slice(0, count + 1).join('~');
      const name = { namespace: conflict.namespace, key: withSuffix(conflict.key, `~${suffix}`) };
      const stored = (await this.#keys.get(name.key))?.content;
      const there = claimed.has(name.key) ? claimed.get(name.key) : stored;
      if (there !== undefined && Buffer.compare(there, content) === 0) return undefined;
      if (stored !== undefined || claimed.has(name.key)) continue;
      claimed.set(name.key, content);
      const write = { ...name, content, ...(contentType === undefined ? {} : { contentType }) };
      return { write, condition: { ...name, revision: 0 } };
    }
  }
}
