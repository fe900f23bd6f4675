// The transactions at this site that have written several namespaces. A hub must get such a
// transaction whole or not at all, so a missing grant for one namespace holds back the others.
import { isExpiry, isLeaseEnd } from '../../kv/internal.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import type { Confirmed } from '../peers/confirmed.ts';
import { isWrittenHere, METADATA_NAMESPACE } from '../protocol/index.ts';

export class JointWrites {
  readonly #log: SiteLog;
  /** The revision of the last transaction for each set of namespaces, which are joined by `/`. */
  readonly #latest = new Map<string, number>();
  /** The log has been read from `#start` up to `#revision`. */
  #start = Number.POSITIVE_INFINITY;
  #revision = 0;

  constructor(log: SiteLog) {
    this.#log = log;
  }

  /** Those of `sent` that an unconfirmed transaction ties to `denied`, also through each other. */
  tiedTo(
    denied: readonly string[],
    sent: readonly string[],
    confirmed: Confirmed,
  ): readonly string[] {
    const since = (namespace: string) => confirmed.get(namespace) ?? 0;
    const start = Math.min(...sent.map(since));
    if (start < this.#start) [this.#start, this.#revision] = [start, start];
    for (const versions of jointWritesAfter(this.#log, this.#revision)) {
      const names = new Set(versions.map(({ namespace }) => namespace));
      this.#latest.set([...names].sort().join('/'), (versions.at(-1) as Version).revision);
    }
    this.#revision = this.#log.revision;
    const held = new Set(denied);
    for (const namespace of held) {
      for (const [names, revision] of this.#latest) {
        const unconfirmed = names.split('/').filter((each) => since(each) < revision);
        if (!unconfirmed.includes(namespace)) continue;
        for (const each of unconfirmed) if (sent.includes(each)) held.add(each);
      }
    }
    return sent.filter((each) => held.has(each));
  }
}

/** The versions of each such transaction after a revision, as far as the log has them. */
export function* jointWritesAfter(log: SiteLog, revision: number): Iterable<readonly Version[]> {
  for (let next = log.after(Math.max(revision, log.floor)); next; next = log.after(next.revision)) {
    const { versions } = next;
    const isJoint = versions.some(({ namespace }) => namespace !== versions[0]?.namespace);
    const isByUser = (each: Version) =>
      each.namespace !== METADATA_NAMESPACE && isWrittenHere(log, each) && !hasRunOut(each);
    if (isJoint && versions.every(isByUser)) yield versions;
  }
}

/** True for the deletion of a key whose TTL or lease has ended. */
export function hasRunOut(version: Version): boolean {
  return isExpiry(version) || isLeaseEnd(version);
}
