// The writes that have left the change log, and that their namespaces still keep. All namespaces
// share the change log, so without these a busy namespace would end the undo of a quiet one. From
// machine version 18 on.
//
// Each namespace has a floor, and no version that was current at that revision or later is removed.
// So the kept writes are exactly the stored versions between that floor and the floor of the change
// log, and a snapshot holds only the floors and the ends of transactions.
import { Deque } from '../../lib/deque.ts';
import { INTERNAL_NAMESPACES } from '../commands/internal-namespaces.ts';
import type { ChangeLog } from './change-log.ts';
import type { RowStore } from './rows/row-store.ts';
import type { StateHash } from './state-hash.ts';
import type { Tombstones } from './tombstones.ts';

/** Nobody rolls these back, so they have the floor of the change log. */
const UNKEPT: ReadonlySet<string> = new Set([...INTERNAL_NAMESPACES, '.jobs']);
/** Namespaces that come and go must not fill the heap with their floors. */
const MAX_FLOORS = 16_384;

export interface KeptWrite {
  readonly revision: number;
  /** The last revision of its transaction. */
  readonly end: number;
  /** The id of its key. */
  readonly id: number;
}

export interface StoredNamespaceLogs {
  readonly base: number;
  /** JSON, because MessagePack refuses a name with half a surrogate pair. */
  readonly floors: string;
  /** The number of kept writes. */
  readonly size: number;
  /** For each transaction of several writes, its first kept revision and its end. Ascending. */
  readonly ends: readonly (readonly [first: number, end: number])[];
}

interface NamespaceLog {
  /** The number of its writes in the change log. */
  logged: number;
  readonly kept: Deque<KeptWrite>;
}

interface RestoredParts {
  readonly log: ChangeLog;
  readonly rows: RowStore;
  readonly tombstones: Tombstones;
}

export class NamespaceLogs {
  readonly #hash: StateHash;
  readonly #logs = new Map<string, NamespaceLog>();
  /** The floor of the namespaces that are not in `#floors`. Undefined before machine version 18. */
  #base: number | undefined;
  /** After `forgetEmpty`, some of these are below the base. */
  #floors = new Map<string, number>();
  #size = 0;
  /** What a snapshot has brought, until `rebuild`. */
  #loaded: StoredNamespaceLogs | undefined;

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get isActive(): boolean {
    return this.#base !== undefined;
  }

  /** The number of kept writes in all namespaces. */
  get size(): number {
    return this.#size;
  }

  activate(log: ChangeLog): void {
    if (this.#base !== undefined) return;
    this.#base = log.floor;
    this.#countLogged(log);
  }

  /** Undefined if the namespace has the floor of the change log. */
  floorOf(namespace: string): number | undefined {
    if (this.#base === undefined || UNKEPT.has(namespace)) return undefined;
    return this.#floors.get(namespace) ?? this.#base;
  }

  /** Counts a write that has entered the change log. */
  logged(namespace: string): void {
    if (this.#base !== undefined && !UNKEPT.has(namespace)) this.#logOf(namespace).logged++;
  }

  /** Takes a write that has left the change log. False if its namespace does not keep it. */
  keep(namespace: string, write: KeptWrite): boolean {
    const log = this.#logs.get(namespace);
    if (log === undefined) return false;
    log.logged--;
    const isKept = write.revision > (this.floorOf(namespace) ?? 0);
    if (isKept) this.#push(log, write);
    else this.#dropIfEmpty(namespace, log);
    return isKept;
  }

  /** Raises the floor of a namespace to the end of a transaction. Returns the keys to prune. */
  raise(namespace: string, revision: number): readonly number[] {
    const floor = this.floorOf(namespace);
    if (floor === undefined || revision <= floor) return [];
    this.#floors.set(namespace, revision);
    const log = this.#logs.get(namespace);
    const ids: number[] = [];
    if (log === undefined) return ids;
    while ((log.kept.at(0)?.revision ?? Number.POSITIVE_INFINITY) <= revision) {
      ids.push(this.#shift(log).id);
    }
    this.#dropIfEmpty(namespace, log);
    return ids;
  }

  /** Like `raise`, for all namespaces. `revision` must have left the change log. */
  raiseAll(revision: number): readonly number[] {
    if (this.#base === undefined) return [];
    const ids = this.#keeping().flatMap(([name]) => this.raise(name, this.endOf(name, revision)));
    const base = Math.max(this.#base, revision);
    const raised = [...this.#floors].map(([name, at]) => [name, Math.max(at, revision)] as const);
    this.#base = base;
    this.#floors = new Map(raised.filter(([, floor]) => floor !== base));
    return ids;
  }

  /**
   * Forgets the names of the namespaces that have no versions. The base takes over their floors, or
   * their past would read as empty. The `stored` namespaces keep their floors, unless they are too
   * many. Returns the keys to prune.
   */
  forgetEmpty(
    isEmpty: (namespace: string) => boolean,
    stored: Iterable<string>,
  ): readonly number[] {
    if (this.#base === undefined) return [];
    let base = this.#base;
    for (const [name, floor] of this.#floors) {
      if (!isEmpty(name)) continue;
      this.#floors.delete(name);
      base = Math.max(base, floor);
    }
    if (base === this.#base) return [];
    for (const name of stored) {
      const floor = this.floorOf(name);
      if (floor !== undefined) this.#floors.set(name, floor);
      if (this.#floors.size > MAX_FLOORS) return this.raiseAll(base);
    }
    this.#base = base;
    return [];
  }

  /** Returns the keys to prune, so that the namespace has at most `count` writes in both logs. */
  limit(namespace: string, count: number): readonly number[] {
    const log = this.#logs.get(namespace);
    return log === undefined ? [] : this.#cut(namespace, log, count - log.logged);
  }

  /** Like `limit`, for each namespace. */
  limitEach(count: number): readonly number[] {
    return this.#keeping().flatMap(([name]) => this.limit(name, count));
  }

  /** Returns the keys to prune, so that at most `count` writes are kept. Long logs shrink. */
  limitAll(count: number): readonly number[] {
    const logs = this.#keeping();
    const lengths = logs.map(([, { kept }]) => kept.length).sort((a, b) => a - b);
    let left = count;
    for (const [at, length] of lengths.entries()) {
      const share = Math.floor(left / (lengths.length - at));
      if (length > share) return logs.flatMap(([name, log]) => this.#cut(name, log, share));
      left -= length;
    }
    return [];
  }

  /** Returns the keys to prune, after the lower half of too many floors has become the base. */
  limitFloors(): readonly number[] {
    if (this.#floors.size <= MAX_FLOORS) return [];
    const median = Float64Array.from(this.#floors.values()).sort()[MAX_FLOORS / 2] as number;
    return this.raiseAll(Math.max(median, this.#base ?? 0));
  }

  /** The end of the transaction of a revision that has left the change log, if that matters. */
  endOf(namespace: string, revision: number): number {
    const kept = this.#logs.get(namespace)?.kept;
    const count = kept === undefined ? 0 : countUpTo(kept, revision);
    return count === 0 ? revision : Math.max(revision, kept?.at(count - 1)?.end ?? 0);
  }

  /** The number of kept writes after `revision`, and of all those in the change log. */
  countAfter(namespace: string, revision: number): number {
    const log = this.#logs.get(namespace);
    return log === undefined ? 0 : log.logged + log.kept.length - countUpTo(log.kept, revision);
  }

  /** The kept writes of each transaction that began up to `revision`, the latest first. */
  *transactionsUpTo(namespace: string, revision: number): Generator<readonly KeptWrite[]> {
    const kept = this.#logs.get(namespace)?.kept;
    if (kept === undefined) return;
    for (let until = countUpTo(kept, this.endOf(namespace, revision)); until > 0;) {
      let from = until - 1;
      while (from > 0 && kept.at(from - 1)?.end === kept.at(from)?.end) from--;
      yield kept.slice(from, until);
      until = from;
    }
  }

  /** The kept writes of the transactions that end after `revision`, the oldest first. */
  *writesEndingAfter(namespace: string, revision: number): Generator<KeptWrite> {
    const kept = this.#logs.get(namespace)?.kept;
    if (kept === undefined) return;
    let at = countUpTo(kept, revision);
    while (at > 0 && (kept.at(at - 1) as KeptWrite).end > revision) at--;
    for (; at < kept.length; at++) yield kept.at(at) as KeptWrite;
  }

  /** For the digest, which has the ends of transactions already. */
  summary(): Omit<StoredNamespaceLogs, 'ends'> {
    const floors = JSON.stringify([...this.#floors].sort(byName));
    return { base: this.#base ?? 0, floors, size: this.#size };
  }

  stored(): StoredNamespaceLogs {
    const firsts = new Map<number, number>();
    for (const { kept } of this.#logs.values()) {
      for (let at = 0; at < kept.length; at++) {
        const { end, revision } = kept.at(at) as KeptWrite;
        if (revision < (firsts.get(end) ?? end)) firsts.set(end, revision);
      }
    }
    const ends = Array.from(firsts, ([end, first]) => [first, end] as const);
    return { ...this.summary(), ends: ends.sort(([a], [b]) => a - b) };
  }

  /**
   * Takes the header of a snapshot, before its keys are read. Until `rebuild`, every deletion that
   * has left the change log counts as a tombstone.
   */
  load(stored: StoredNamespaceLogs | undefined, { log, rows, tombstones }: RestoredParts): void {
    for (const each of this.#logs.values()) {
      while (each.kept.length > 0) {
        const { id } = this.#shift(each);
        if (rows.table.isDeleted(id) && rows.latest(id).revision <= log.floor) tombstones.hold(id);
      }
    }
    this.#logs.clear();
    this.#loaded = stored;
    this.#base = stored?.base;
    this.#floors = new Map(JSON.parse(stored?.floors ?? '[]'));
  }

  /** Gives all namespaces this floor, and removes no version. The change log must be empty. */
  restartAt(revision: number, parts: RestoredParts): void {
    if (this.#base === undefined) return;
    this.load(undefined, parts);
    this.#base = revision;
  }

  /** Finds the kept writes among the restored versions. */
  rebuild({ log, rows, tombstones }: RestoredParts): void {
    const loaded = this.#loaded;
    this.#loaded = undefined;
    if (loaded === undefined) return;
    this.#countLogged(log);
    const found: { namespace: string; revision: number; id: number }[] = [];
    for (const id of loaded.size === 0 ? [] : rows.allIds()) {
      const { namespace } = rows.latest(id);
      const floor = this.floorOf(namespace) ?? log.floor;
      for (let at = rows.table.count(id) - 1; at >= 0; at--) {
        const { revision } = rows.row(id, at);
        if (revision <= floor) break;
        if (revision <= log.floor) found.push({ namespace, revision, id });
      }
    }
    let next = 0;
    for (const { id, namespace, revision } of found.sort((a, b) => a.revision - b.revision)) {
      while ((loaded.ends[next]?.[1] ?? revision) < revision) next++;
      const [first = revision, end = revision] = loaded.ends[next] ?? [];
      this.#push(this.#logOf(namespace), { revision, end: first > revision ? revision : end, id });
      if (rows.table.isDeleted(id)) tombstones.release(id);
    }
  }

  #countLogged(log: ChangeLog): void {
    for (let at = log.floor + 1; at <= log.last; at++) this.logged(log.rowAt(at).namespace);
  }

  /** Sorted, because the order of the map differs after a restore. */
  #keeping(): readonly [string, NamespaceLog][] {
    return [...this.#logs].filter(([, { kept }]) => kept.length > 0).sort(byName);
  }

  #cut(namespace: string, { kept }: NamespaceLog, length: number): readonly number[] {
    const excess = kept.length - Math.max(0, length);
    return excess > 0 ? this.raise(namespace, (kept.at(excess - 1) as KeptWrite).end) : [];
  }

  #logOf(namespace: string): NamespaceLog {
    let log = this.#logs.get(namespace);
    if (log === undefined) {
      log = { logged: 0, kept: new Deque(2) };
      this.#logs.set(namespace, log);
    }
    return log;
  }

  #dropIfEmpty(namespace: string, { kept, logged }: NamespaceLog): void {
    if (logged + kept.length === 0) this.#logs.delete(namespace);
  }

  #push({ kept }: NamespaceLog, write: KeptWrite): void {
    kept.push(write);
    this.#size++;
    if (write.end !== write.revision) this.#hash.end(1, write.revision, write.end);
  }

  #shift({ kept }: NamespaceLog): KeptWrite {
    const write = kept.shift() as KeptWrite;
    this.#size--;
    if (write.end !== write.revision) this.#hash.end(-1, write.revision, write.end);
    return write;
  }
}

function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}

function countUpTo(kept: Deque<KeptWrite>, revision: number): number {
  let [low, high] = [0, kept.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((kept.at(middle) as KeptWrite).revision <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
