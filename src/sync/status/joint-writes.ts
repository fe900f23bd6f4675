// The keys that a device holds back. A hub must get a transaction whole or not at all, so a missing
// grant for one namespace holds back the transaction's other keys. A later write to such a key
// builds on it, and waits too, with the rest of its own transaction.
import { hasRunOut } from '../../kv/internal.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import { isResolverMerge } from '../../versions/internal.ts';
import type { Confirmed } from '../peers/confirmed.ts';
import { isWrittenHere, METADATA_NAMESPACE, type Withheld } from '../protocol/index.ts';
import { type Discard, isDiscarded } from './discards.ts';
import { regroupWrites } from './regroup-writes.ts';

/** The first and the last revision that transactions hold back. */
type HeldRange = readonly [first: number, last: number];

export class JointWrites implements Withheld {
  namespaces: readonly string[] = [];
  isScanned = false;
  readonly #log: SiteLog;
  readonly #denied: readonly string[];
  readonly #sent: readonly string[];
  readonly #discards: readonly Discard[];
  /** The revisions of the transactions that were given up. */
  readonly #discarded = new Set<number>();
  /** By namespace and key. */
  readonly #held = new Map<string, Map<string, HeldRange>>();
  #confirmed: Confirmed = new Map();
  /** The log has been read up to here. */
  #revision: number | undefined;

  /** `denied` are the namespaces with changes that cannot be sent, and `sent` the writable ones. */
  constructor(
    log: SiteLog,
    denied: readonly string[],
    sent: readonly string[],
    discards: readonly Discard[],
  ) {
    this.#log = log;
    this.#denied = denied;
    this.#sent = sent;
    this.#discards = discards;
  }

  /** Reads the new transactions. Call it before each use. */
  follow(confirmed: Confirmed): void {
    const since = (namespace: string) => confirmed.get(namespace) ?? 0;
    // A restored hub has lost changes.
    if ([...this.#confirmed].some(([each, last]) => since(each) < last)) this.#revision = undefined;
    this.#confirmed = confirmed;
    const after = this.#revision ?? Math.min(...this.#sent.map(since));
    const isOwed = ({ namespace, revision }: Version) =>
      since(namespace) < revision && !this.#discarded.has(revision);
    const transactions = this.#read(after, since).map((each) => each.filter(isOwed));
    // A discard brings the earlier unsent writes of these keys back, so those wait too.
    for (const versions of transactions) {
      if (versions.some(({ namespace }) => this.#denied.includes(namespace)))
        this.#hold(versions, 0);
    }
    for (const versions of transactions) {
      if (versions.some((each) => this.#holds(each))) this.#hold(versions);
    }
    this.namespaces = this.#sent.filter((namespace) => {
      for (const [, last] of this.#held.get(namespace)?.values() ?? [])
        if (last > since(namespace)) return true;
      return false;
    });
  }

  sendable(version: Version): Version | undefined {
    if (!this.#holds(version)) return version;
    const { key, namespace } = version;
    const [first = 0] = this.#held.get(namespace)?.get(key) ?? [];
    const before = first > 0 ? this.#log.latest(namespace, key, first - 1) : undefined;
    const part = firstPartUnder(this.#log, before, this.#discarded);
    return part ? this.#log.latest(namespace, key, part.revision - 1) : before;
  }

  /** The number of keys in a namespace whose latest change up to `end` is held back. */
  countIn(namespace: string, end: number): number {
    const keys = [...(this.#held.get(namespace)?.keys() ?? [])];
    return keys.filter((key) => (this.#log.latest(namespace, key)?.revision ?? 0) <= end).length;
  }

  #read(after: number, since: (namespace: string) => number): readonly (readonly Version[])[] {
    const log = this.#log;
    const namespaces = [...this.#denied, ...this.#sent];
    const starts = [...namespaces.map((each) => [each, since(each)] as const), ...this.#discards];
    const transactions = [...regroupWrites(log, starts, after), ...jointWritesAfter(log, after)];
    this.#revision = log.revision;
    for (const versions of transactions) {
      if (!isDiscarded(this.#discards, versions)) continue;
      for (const { revision } of versions) this.#discarded.add(revision);
    }
    return transactions;
  }

  #holds({ key, namespace, revision }: Version): boolean {
    const [first = Infinity] = this.#held.get(namespace)?.get(key) ?? [];
    return revision >= first;
  }

  #hold(versions: readonly Version[], from?: number): void {
    for (const { key, namespace, revision } of versions) {
      if (!this.#sent.includes(namespace)) continue;
      const keys = this.#held.get(namespace) ?? new Map<string, HeldRange>();
      const [first, last] = keys.get(key) ?? [revision, revision];
      keys.set(key, [Math.min(first, from ?? revision), Math.max(last, revision)]);
      this.#held.set(namespace, keys);
    }
  }
}

/** This site's transactions of several keys after a revision, as far as the log has them. */
export function* jointWritesAfter(log: SiteLog, revision: number): Iterable<readonly Version[]> {
  const isByUser = (each: Version) =>
    each.namespace !== METADATA_NAMESPACE && isWrittenHere(log, each) && !hasRunOut(each);
  for (let next = log.after(Math.max(revision, log.floor)); next; next = log.after(next.revision)) {
    const { versions } = next;
    if (versions.length > 1 && versions.every(isByUser)) yield versions;
  }
}

/** The earliest of the parts that are followed only by other parts, and by automatic decisions. */
export function firstPartUnder(
  log: SiteLog,
  latest: Version | undefined,
  parts: ReadonlySet<number>,
): Version | undefined {
  let first: Version | undefined;
  for (let each = latest; each; each = log.latest(each.namespace, each.key, each.revision - 1)) {
    if (parts.has(each.revision)) first = each;
    else if (!isAutomatic(log, each)) break;
  }
  return first;
}

function isAutomatic(log: SiteLog, version: Version): boolean {
  if (version.settled) return true;
  return isWrittenHere(log, version) && (isResolverMerge(version) || hasRunOut(version));
}
