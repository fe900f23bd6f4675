// The decoded records of all peers. A hub has thousands, and consults them for every request, so
// this cache tails the log. It reads all records again only when that is less work.
import type { SiteLog, Version } from '../../../versions/index.ts';
import { type Split, splitDot, splitsAfter, splitVector } from '../../../versions/internal.ts';
import {
  decodeRecord,
  FIRST_PEER_KEY,
  keyOfPeer,
  METADATA_NAMESPACE,
  peerOfKey,
  type SyncPeerRecord,
} from '../formats/peer-record.ts';
import { namingOf } from '../lineage/own-lines.ts';

interface CachedRecord {
  readonly record: SyncPeerRecord;
  readonly revision: number;
  readonly checksum: string;
}

export class PeerRecords {
  readonly #log: SiteLog;
  #byKey = new Map<string, CachedRecord>();
  /** The keys of the records that have a version vector. Those of devices have none. */
  readonly #withVectors = new Set<string>();
  #revision = -1;
  #historyHash: number | undefined;
  #naming = '';

  constructor(log: SiteLog) {
    this.#log = log;
  }

  of(peer: string): CachedRecord | undefined {
    this.#follow();
    return this.#byKey.get(keyOfPeer(peer));
  }

  /** The records that have a version vector, as they were at `revision`. */
  withVectors(revision: number = this.#log.revision): readonly SyncPeerRecord[] {
    this.#follow();
    return [...this.#withVectors].sort().flatMap((key) => {
      const latest = this.#byKey.get(key) as CachedRecord;
      if (latest.revision <= revision) return latest.record;
      return this.#decoded(this.#log.latest(METADATA_NAMESPACE, key, revision))?.record ?? [];
    });
  }

  #follow(): void {
    const log = this.#log;
    const [lag, naming] = [log.revision - this.#revision, namingOf(log)];
    if (naming !== this.#naming) this.#byKey.clear();
    const isSameLog =
      naming === this.#naming &&
      this.#revision >= log.floor &&
      log.markAt(this.#revision) === this.#historyHash;
    if (isSameLog && lag === 0) return;
    if (isSameLog && lag > 0 && lag < this.#byKey.size) this.#readChanges();
    else this.#readAll();
    this.#revision = log.revision;
    this.#historyHash = log.markAt(log.revision);
    this.#naming = naming;
  }

  #readChanges(): void {
    const log = this.#log;
    for (let next = log.after(this.#revision); next; next = log.after(next.revision)) {
      for (const version of next.versions) {
        const { key, namespace } = version;
        if (namespace === METADATA_NAMESPACE && peerOfKey(key) !== undefined)
          this.#put(key, this.#decoded(version));
      }
    }
  }

  #readAll(): void {
    const before = this.#byKey;
    this.#byKey = new Map();
    this.#withVectors.clear();
    for (const version of this.#log.behind(METADATA_NAMESPACE, FIRST_PEER_KEY)) {
      const { checksum, key, revision } = version;
      if (peerOfKey(key) === undefined) break;
      const known = before.get(key);
      const isSame = known?.revision === revision && known.checksum === checksum;
      this.#put(key, isSame ? known : this.#decoded(version));
    }
  }

  #put(key: string, cached: CachedRecord | undefined): void {
    this.#withVectors.delete(key);
    if (cached === undefined) return void this.#byKey.delete(key);
    this.#byKey.set(key, cached);
    if (Object.keys(cached.record.versionVector).length > 0) this.#withVectors.add(key);
  }

  #decoded(version: Version | undefined): CachedRecord | undefined {
    if (version?.content === undefined) return undefined;
    const { checksum, content, revision } = version;
    const splits = splitsAfter(this.#log.lineage?.splits, revision);
    return { record: splits.reduce(splitRecord, decodeRecord(content)), revision, checksum };
  }
}

function splitRecord(stored: SyncPeerRecord, split: Split): SyncPeerRecord {
  const { origin } = stored;
  const record = origin ? { ...stored, origin: { ...origin, ...splitDot(origin, split) } } : stored;
  const versionVector = splitVector(record.versionVector, split);
  if (versionVector === record.versionVector) return record;
  const { [split.from]: mark, ...others } = record.historyHashes ?? {};
  const historyHashes = mark === undefined ? others : { ...others, [split.to]: mark };
  return { ...record, versionVector, historyHashes };
}
