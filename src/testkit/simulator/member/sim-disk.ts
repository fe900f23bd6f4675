// The disk of a member: what is durable, what is being written, and what waits. It never forgets
// what it has confirmed, unless it is told to. In a crash, the write in progress survives as a
// whole or not at all.
import { assert } from '../../../lib/assert.ts';
import {
  type ConfigurationAt,
  createConfiguration,
  type HardState,
  type KnownMembers,
  type LogPosition,
  type MemberId,
  type WriteEffect,
} from '../../../raft/index.ts';
import type { SimEntry } from './sim-entry.ts';
import type { KeptSnapshot, PartialReception, SimSnapshot } from './sim-snapshot.ts';

/** The contents of a new store. */
export interface InitialStore {
  readonly entries: readonly SimEntry[];
  readonly admitted: boolean;
}

/** The store of a member that waits to be added to a cluster. */
export const JOINER: InitialStore = { entries: [], admitted: true };

/** The number of a first member's first store. */
export function storeOf(at: number): number {
  return 2 * (at + 1);
}

/**
 * The store of a first member. It has to introduce itself to the others, unless all know each other
 * from the start.
 */
export function firstOrigin(voters: readonly MemberId[], isFormed: boolean): InitialStore {
  const known = isFormed ? voters.map((id, at): [MemberId, number] => [id, storeOf(at)]) : [];
  const config = createConfiguration({ voters, incarnations: new Map(known) });
  return { entries: [{ term: 1, timeMs: 0, size: 4, serial: 0, config }], admitted: isFormed };
}

interface DiskWrite {
  readonly write: WriteEffect;
  readonly entries: readonly SimEntry[];
  /** What replaces the log when it is reset. */
  readonly prefix: readonly SimEntry[];
}

const NO_ENTRIES: readonly SimEntry[] = [];

export class SimDisk {
  hardState: HardState;
  known: KnownMembers;
  /** Entry i is at place i - 1. Those up to `base` are kept only for comparison. */
  entries: SimEntry[];
  /** The log begins after this position. */
  base: LogPosition = { index: 0, term: 0 };
  /** By name, in the order in which they were stored. */
  readonly snapshots: Map<string, KeptSnapshot> = new Map<string, KeptSnapshot>();
  /** The snapshot that has arrived in part. */
  reception: PartialReception | undefined;
  /**
   * If the state machine has diverged: the index that a snapshot must cover to repair it; otherwise
   * 0.
   */
  repairFrom = 0;
  /** The last entry whose effects the machine itself had stored, as far as it has said. */
  machineDurable: number = Number.POSITIVE_INFINITY;
  #inFlight: readonly DiskWrite[] = [];
  #waiting: DiskWrite[] = [];

  constructor({ admitted, entries }: InitialStore) {
    const first = entries.length;
    this.hardState = { term: first, votedFor: undefined, commit: first };
    this.known = { admitted, pins: new Map() };
    this.entries = [...entries];
  }

  ask(
    write: WriteEffect,
    entries: readonly SimEntry[],
    prefix: readonly SimEntry[] = NO_ENTRIES,
  ): void {
    this.#waiting.push({ write, entries, prefix });
  }

  /** The newest snapshot. Of two with the same index, it is the one that was stored last. */
  get latest(): KeptSnapshot | undefined {
    let latest: KeptSnapshot | undefined;
    for (const kept of this.snapshots.values()) {
      const { index } = kept.snapshot.head;
      if (index >= (latest?.snapshot.head.index ?? 0)) latest = kept;
    }
    return latest;
  }

  /**
   * The entry that a restart would find at `index`, in the latest snapshot or in the log after it.
   */
  entryAt(index: number): SimEntry | undefined {
    if (this.snapshots.size === 0) return this.entries[index - 1];
    const latest = this.latest?.snapshot;
    if (latest !== undefined && index <= latest.head.index) return latest.prefix[index - 1];
    return latest === undefined || this.#follows(latest) ? this.entries[index - 1] : undefined;
  }

  /**
   * Prepares a restart, which finds only the latest snapshot and the log after its base. A received
   * snapshot that does not fit the log replaces the log.
   */
  recover(): void {
    this.machineDurable = Number.POSITIVE_INFINITY;
    const latest = this.latest?.snapshot;
    assert(
      this.base.index <= (latest?.head.index ?? 0),
      'a log begins where a snapshot reaches to',
    );
    if (latest === undefined) return;
    const { index, term } = latest.head;
    const { hardState } = this;
    const isNewer = term > hardState.term;
    const vote = isNewer ? { term, votedFor: undefined } : hardState;
    this.hardState = { ...vote, commit: Math.max(hardState.commit, index) };
    if (this.#follows(latest)) {
      const { base } = this;
      this.entries = [...latest.prefix.slice(0, base.index), ...this.entries.slice(base.index)];
    } else {
      this.entries = [...latest.prefix];
      this.base = { index, term };
    }
  }

  /**
   * Starts all waiting writes as one. Returns false when there are none, or when a write is in
   * progress.
   */
  start(): boolean {
    if (this.#inFlight.length > 0 || this.#waiting.length === 0) return false;
    this.#inFlight = this.#waiting;
    this.#waiting = [];
    return true;
  }

  /** The number of requested writes in the write that is in progress. */
  get merged(): number {
    return this.#inFlight.length;
  }

  /** The number of the last of them; 0 when no write is in progress. */
  get writing(): number {
    return this.#inFlight.at(-1)?.write.write ?? 0;
  }

  /** Completes the write in progress. Returns the last of the writes that were merged into it. */
  complete(): WriteEffect | undefined {
    const last = this.#inFlight.at(-1)?.write;
    for (const batch of this.#inFlight) this.#put(batch);
    this.#inFlight = [];
    return last;
  }

  /**
   * A power cut. The write in progress survives or not, and waiting writes are lost. A disk that
   * lies forgets its last entry, too.
   */
  crash(keepInFlight: boolean, forget: boolean): void {
    if (keepInFlight) this.complete();
    if (forget && this.entries.length > Math.max(1, this.base.index)) this.entries.pop();
    this.#inFlight = [];
    this.#waiting = [];
  }

  #put({ entries, prefix, write }: DiskWrite): void {
    this.hardState = write.hardState;
    this.known = write.known ?? this.known;
    const latest = this.latest?.snapshot.head.index ?? 0;
    if (write.reset !== undefined) {
      assert(write.reset.index <= latest, 'a log is reset after the snapshot is durable');
      this.entries = [...prefix];
      this.base = write.reset;
    }
    if (write.truncateFrom > 0 && write.truncateFrom <= this.entries.length) {
      this.entries.length = write.truncateFrom - 1;
    }
    for (const entry of entries) this.entries.push(entry);
    if (write.compactTo === 0) return;
    const { compactTo: index } = write;
    const term = this.entries[index - 1]?.term;
    assert(term !== undefined, `entry ${index}, up to which a log is compacted, is in it`);
    assert(index <= latest, 'a log is compacted only as far as a durable snapshot reaches');
    this.base = { index, term };
  }

  /** Does the log fit the snapshot? */
  #follows({ head }: SimSnapshot): boolean {
    return this.base.index <= head.index && this.entries[head.index - 1]?.term === head.term;
  }
}

/** The configurations in a log whose entry i is at place i - 1. */
export function configurationsOf(entries: readonly SimEntry[]): ConfigurationAt[] {
  return entries.flatMap(({ config }, place) => (config ? [{ index: place + 1, config }] : []));
}

export function isSame(a: SimEntry | undefined, b: SimEntry | undefined): boolean {
  return a !== undefined && b !== undefined && a.term === b.term && a.serial === b.serial;
}

/**
 * Checks the Log Matching Property in full: two logs that agree at one entry agree at all entries
 * before it.
 */
export function checkMatching(one: readonly SimEntry[], other: readonly SimEntry[]): void {
  let agree = false;
  for (let place = Math.min(one.length, other.length) - 1; place >= 0; place--) {
    const a = one[place];
    const b = other[place];
    if (a?.term === b?.term) agree = true;
    if (agree) assert(isSame(a, b), `Log Matching at ${place + 1}`);
  }
}
