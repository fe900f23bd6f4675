// One simulated member: the real core, a log with numbers of attempts in place of bytes, and a
// disk.
import { CoxswainError } from '../../../errors.ts';
import { assert } from '../../../lib/assert.ts';
import {
  type Append,
  type ConfigurationAt,
  createState,
  type Effect,
  type MemberId,
  type Message,
  type RaftEvent,
  type RaftOptions,
  type RaftState,
  type Send,
  step,
  type WriteEffect,
} from '../../../raft/index.ts';
import { configurationsOf, type InitialStore, SimDisk, storeOf } from './sim-disk.ts';
import type { SimEntry } from './sim-entry.ts';
import type { SimChunk } from './sim-snapshot.ts';

export interface Envelope {
  readonly from: number;
  readonly to: number;
  readonly message: Message;
  readonly entries: readonly SimEntry[];
  /** The piece of a snapshot, if the message is a chunk. */
  readonly piece?: SimChunk | undefined;
}

/** An envelope with the number of its sender's store. */
export interface Letter extends Envelope {
  readonly incarnation: number;
}

/** How fast a member's clock runs, and how far its time of day is off. */
export interface MemberClock {
  readonly rate: number;
  readonly skewMs: number;
  /** The time of day runs at the right speed, whatever the monotonic clock does. */
  readonly isDisciplined?: boolean;
}

/** The time of day at which runs begin. */
const START_MS = Date.UTC(2026, 0, 1);

/**
 * The difference between the numbers of a member's stores. It is even, so that only the stores of
 * members that join have odd numbers.
 */
const NEXT_STORE = 1000;

const NO_ENTRIES: readonly SimEntry[] = [];

export class SimMember {
  readonly at: number;
  readonly id: MemberId;
  disk: SimDisk;
  /** The number of its store. No other store has the same. */
  incarnation: number;
  /** How many stores it had before. */
  emptied = 0;
  state: RaftState;
  /** The log as the core sees it, durable or not. Entry i is at place i - 1. */
  log: SimEntry[];
  /** The configurations in the log. */
  versions: ConfigurationAt[] = [];
  up = true;
  /**
   * The member was told that its id belongs to another store, so it can only come back with a new
   * one.
   */
  isRefused = false;
  /** What its store held when it was created. */
  origin: InitialStore;
  /** When the store was created. */
  storeUs = 0;
  /** Increases with every crash. What was planned for an earlier life does not happen. */
  life = 0;
  stalledUntilUs = 0;
  /** The state machine is applying entries. */
  isApplying = false;
  /** Increases when the entries that the machine is applying no longer count. */
  run = 0;
  /** The last entry that the machine has applied. */
  machine = 0;
  /** The machine has diverged. */
  isBad = false;
  /** When the timer fires; Infinity when there is none. */
  timerUs: number = Number.POSITIVE_INFINITY;
  readonly #ids: readonly MemberId[];
  readonly #optionsOf: (life: number) => RaftOptions;
  readonly #clock: MemberClock;
  /** How long the monotonic clock has stood still in all, and since when it does so now. */
  #frozenUs = 0;
  #suspendedAtUs = Number.POSITIVE_INFINITY;
  /** What the time of day was when it was last set, and how fast it runs. */
  #wall: { readonly atUs: number; readonly ms: number; readonly rate: number };
  /** When the time of day was last set, and when the member was last suspended. */
  jumpedUs: number = Number.NEGATIVE_INFINITY;
  suspendedUs: number = Number.NEGATIVE_INFINITY;
  /** The core has not been told the present time of day yet. */
  isUntold = false;
  /** For the judge of promises: until when this store has promised not to vote. */
  promisedUntilMs: number = Number.NEGATIVE_INFINITY;
  /** What the store remembers of earlier promises not to vote. */
  #patienceMs = 0;
  /** What the previous run promised. */
  #promisedMs = 0;
  #held: { readonly after: number; readonly envelope: Letter }[] = [];
  #isNew = true;

  constructor(
    at: number,
    ids: readonly MemberId[],
    optionsOf: (life: number) => RaftOptions,
    clock: MemberClock,
    origin: InitialStore,
  ) {
    this.at = at;
    this.id = ids[at] ?? '';
    this.#ids = ids;
    this.#optionsOf = optionsOf;
    this.#clock = clock;
    const rate = clock.isDisciplined === true ? 1 : clock.rate;
    this.#wall = { atUs: 0, ms: START_MS + clock.skewMs, rate };
    this.incarnation = this.#numberOf(origin);
    this.origin = origin;
    this.disk = new SimDisk(origin);
    this.log = [...this.disk.entries];
    this.state = this.#load(0);
  }

  #numberOf({ entries }: InitialStore): number {
    return storeOf(this.at) + NEXT_STORE * this.emptied + (entries.length > 0 ? 0 : 1);
  }

  /** This member's own monotonic clock, in ms. */
  localMs(nowUs: number): number {
    return ((Math.min(nowUs, this.#suspendedAtUs) - this.#frozenUs) * this.#clock.rate) / 1000;
  }

  get rate(): number {
    return this.#clock.rate;
  }

  get isSuspended(): boolean {
    return this.#suspendedAtUs !== Number.POSITIVE_INFINITY;
  }

  /** Does the time of day run at another speed than the monotonic clock? */
  get isCreeping(): boolean {
    return this.#wall.rate !== this.#clock.rate;
  }

  /** Suspends the member: it does nothing, and its monotonic clock stands still. */
  suspend(nowUs: number): void {
    if (this.isSuspended) return;
    this.#suspendedAtUs = nowUs;
    this.suspendedUs = nowUs;
  }

  resume(nowUs: number): void {
    if (!this.isSuspended) return;
    this.#frozenUs += nowUs - this.#suspendedAtUs;
    this.#suspendedAtUs = Number.POSITIVE_INFINITY;
    this.suspendedUs = nowUs;
  }

  /** Sets the time of day. Returns by how much it moved forward. */
  setWall(nowUs: number, by: number | 'right'): number {
    const before = this.wallMs(nowUs);
    const ms = by === 'right' ? this.trueMs(nowUs) : before + by;
    this.#wall = { ...this.#wall, atUs: nowUs, ms };
    this.jumpedUs = nowUs;
    this.isUntold = true;
    return ms - before;
  }

  /** From now on the time of day runs at the right speed. */
  discipline(nowUs: number): void {
    this.#wall = { atUs: nowUs, ms: this.wallMs(nowUs), rate: 1 };
  }

  /** How far the time of day is ahead of the true one. */
  errorMs(nowUs: number): number {
    return this.wallMs(nowUs) - this.trueMs(nowUs);
  }

  /** The true time of day. */
  trueMs(nowUs: number): number {
    return START_MS + nowUs / 1000;
  }

  /** What the member's wall clock shows, in ms since 1970. */
  wallMs(nowUs: number): number {
    const { atUs, ms, rate } = this.#wall;
    return Math.floor(ms + ((nowUs - atUs) * rate) / 1000);
  }

  /** The first simulated time at which this member's clock has reached `localMs`. */
  simulatedUs(localMs: number): number {
    return Math.ceil((localMs * 1000) / this.#clock.rate + this.#frozenUs);
  }

  step(event: RaftEvent, nowUs: number): readonly Effect[] {
    const effects = step(this.state, event, this.localMs(nowUs));
    // All effects refer to the log as it is after the reset.
    const reset = effects.findLast((effect) => effect.type === 'write')?.reset;
    if (reset !== undefined) this.#reset(reset.index, reset.term);
    return effects;
  }

  /** The seed depends on the member's place and on how often it has crashed. */
  get seed(): number {
    return this.at * 7919 + this.life * 104_729 + 1;
  }

  crash(keepInFlight: boolean, forget: boolean, nowUs: number): void {
    this.up = false;
    this.life++;
    this.isApplying = false;
    this.machine = 0;
    this.disk.crash(keepInFlight, forget);
    this.#held = [];
    this.stalledUntilUs = 0;
    this.resume(nowUs);
    this.timerUs = Number.POSITIVE_INFINITY;
  }

  /** Replaces the store of a member that is down with a new one. */
  wipe(origin: InitialStore, nowUs: number): void {
    this.disk = new SimDisk(origin);
    this.origin = origin;
    this.emptied++;
    this.incarnation = this.#numberOf(origin);
    this.promisedUntilMs = Number.NEGATIVE_INFINITY;
    this.#promisedMs = 0;
    this.#patienceMs = 0;
    this.storeUs = nowUs;
    this.isRefused = false;
    this.isBad = false;
    this.#isNew = true;
  }

  restart(nowUs: number): void {
    this.up = true;
    this.disk.recover();
    this.log = [...this.disk.entries];
    this.state = this.#load(nowUs);
  }

  /** Appends entries of a leader for the attempts in `ops`. */
  append(
    from: number,
    until: number,
    entry: Omit<SimEntry, 'serial' | 'size'>,
    ops: readonly Op[],
  ): void {
    for (let index = from; index < until; index++) {
      const op = ops[index - from];
      const { config, term, timeMs } = entry;
      if (config !== undefined) this.versions.push({ index, config });
      this.log.push({ term, timeMs, size: op?.size ?? 0, serial: op?.serial ?? 0, config });
    }
  }

  accept(from: number, until: number, append: Append, entries: readonly SimEntry[]): void {
    this.log.length = from - 1;
    while ((this.versions.at(-1)?.index ?? 0) >= from) this.versions.pop();
    for (let index = from; index < until; index++) {
      const entry = entries[index - append.from] as SimEntry;
      this.log.push(entry);
      if (entry.config !== undefined) this.versions.push({ index, config: entry.config });
    }
  }

  ask(write: WriteEffect): void {
    const { compactTo, reset } = write;
    const isStored = compactTo <= this.disk.machineDurable;
    assert(isStored, `the log of ${this.id} holds what its machine has not stored itself`);
    this.#isThere(write.from, write.until);
    const prefix = reset === undefined ? NO_ENTRIES : this.log.slice(0, reset.index);
    this.disk.ask(write, this.log.slice(write.from - 1, write.until - 1), prefix);
  }

  /** The contents of a snapshot replace the log. */
  #reset(index: number, term: number): void {
    const all = [...this.disk.snapshots.values()].map(({ snapshot }) => snapshot);
    const found = all.find(({ head }) => head.index === index && head.term === term);
    assert(
      found !== undefined,
      `a snapshot of ${index} is durable before the log of ${this.id} is`,
    );
    this.log = [...found.prefix];
    this.versions = configurationsOf(this.log);
  }

  /** Checks that nothing reads entries which are no longer in the log. */
  #isThere(from: number, until: number): void {
    if (from >= until) return;
    const { base } = this.state.log;
    assert(from > base.index, `entry ${from} is still in the log of ${this.id}`);
  }

  /**
   * Returns the envelope if the message may leave now. Otherwise it is kept until its write is
   * durable.
   */
  envelope({ to, message, after }: Send): Letter | undefined {
    const entries =
      message.type === 'append' && message.until > message.from
        ? this.log.slice(message.from - 1, message.until - 1)
        : NO_ENTRIES;
    if (message.type === 'append') this.#isThere(message.from, message.until);
    const { at: from, incarnation } = this;
    const piece = message.type === 'snapshot-chunk' ? this.#pieceOf(message.head.id) : undefined;
    const envelope = { from, incarnation, to: this.#ids.indexOf(to), message, entries, piece };
    if (after <= this.state.writes.completed) return envelope;
    this.#held.push({ after, envelope });
    return undefined;
  }

  #pieceOf(id: string): SimChunk {
    const kept = this.disk.snapshots.get(id);
    assert(kept !== undefined, `${this.id} has the snapshot that it sends, ${id}`);
    return { snapshot: kept.snapshot, isDamaged: kept.isRotten };
  }

  release(write: number): readonly Letter[] {
    if (this.#held.length === 0) return [];
    const due = this.#held.filter((held) => held.after <= write);
    this.#held = this.#held.filter((held) => held.after > write);
    return due.map((held) => held.envelope);
  }

  #load(nowUs: number): RaftState {
    const { base, entries, hardState, known, latest, repairFrom } = this.disk;
    const options = this.#optionsOf(this.life);
    // The longest promise of any run. The last run kept quiet for a part of that.
    const isOver = this.#isNew || this.state.now >= this.state.silentUntilMs;
    const keptMs = isOver ? this.#promisedMs : this.#patienceMs;
    this.#patienceMs = Math.max(keptMs, options.electionMinMs);
    this.#promisedMs = options.electionMinMs;
    const silentMs = this.#isNew ? 0 : this.#patienceMs;
    this.#isNew = false;
    this.versions = configurationsOf(entries);
    const runs: { from: number; term: number }[] = [];
    const after = entries.slice(base.index);
    for (const [place, { term }] of after.entries()) {
      if (runs.at(-1)?.term !== term) runs.push({ from: base.index + place + 1, term });
    }
    const head = latest?.snapshot.head;
    const later = this.versions.filter(({ index }) => index > (head?.index ?? 0));
    return createState({
      id: this.id,
      incarnation: this.incarnation,
      boot: this.life + 1,
      known,
      configs: head === undefined ? later : [head.config, ...later],
      hardState,
      positions: {
        base,
        runs,
        sizes: after.map((entry) => entry.size),
        lastTimeMs: entries.at(-1)?.timeMs ?? 0,
      },
      options,
      applied: 0,
      snapshot: head,
      repairFrom,
      silentMs,
      seed: this.seed,
      now: this.localMs(nowUs),
    });
  }
}

/** Does the error say that the others know this member with another store? */
export function isTurnedAway(error: unknown): boolean {
  return error instanceof CoxswainError && error.code === 'ERR_IDENTITY_TAKEN';
}

/** An attempt of a client, as it is in the log. */
export interface Op {
  readonly serial: number;
  /** The id of the client's call. */
  readonly call: string;
  readonly size: number;
}

/** The store that a member considers to be that of `id`, from its disk or its log. */
export function incarnationAt(member: SimMember, id: MemberId): number | undefined {
  if (id === member.id) return member.incarnation;
  const { config } = member.versions.at(-1) ?? {};
  return config?.incarnations.get(id) ?? member.disk.known.pins.get(id);
}
