// A cluster that exists only in the page: the real core, a slow network, and a clock that the
// visitor holds. Everything follows from the seed and from what the visitor did, so that any moment
// can be had again by running to it.
import type { Happened, MemberSample, Occurrence, PeerSample } from '../../inspector/messages.ts';
import { createPrng, nextFloat, nextUint32, type Prng } from '../../lib/prng.ts';
import {
  type Append,
  type Effect,
  isEstablished,
  nextDeadline,
  type RaftEvent,
  type RaftOptions,
} from '../../raft/index.ts';
import { firstOrigin } from '../simulator/member/sim-disk.ts';
import type { SimEntry } from '../simulator/member/sim-entry.ts';
import { type Letter, type Op, SimMember } from '../simulator/member/sim-member.ts';

/** A member that is muted hears the others, and they do not hear it. */
export const ACT_NAMES = ['write', 'stop', 'start', 'cut off', 'mute', 'connect'] as const;
export type ActName = (typeof ACT_NAMES)[number];

/** A run ends after this time: each moment is found by running to it from the start. */
export const LONGEST_MS = 600_000;
const IDS = ['a', 'b', 'c', 'd', 'e'];
/**
 * An act is for a member with an id, or for the one that fits when the time has come: the `leader`,
 * a `follower`, one that is `down` or `cut` off, or the `old` leader: cut off, it still leads.
 */
export const SUBJECTS: readonly string[] = [...IDS, 'leader', 'follower', 'down', 'cut', 'old'];

export interface Act {
  readonly atMs: number;
  readonly name: ActName;
  readonly member: string;
}

/** An act that was carried out; `member` is undefined if there was nobody to carry it out on. */
export interface Deed {
  readonly atMs: number;
  readonly name: ActName;
  readonly member: string | undefined;
}

/** A write that `member` had accepted, and in whose place another entry is committed. */
export interface Drop {
  readonly atMs: number;
  readonly member: string;
}

export interface Flight {
  readonly letter: Letter;
  readonly sentMs: number;
  readonly dueMs: number;
}

const NEVER = Number.MAX_SAFE_INTEGER;
const MEBIBYTE = 2 ** 20;
const NO_OPS: readonly Op[] = [];
/** A message takes at least so long, and up to as long again. */
const TRAVEL_MS = 300;
const WRITE_MS = 60;

/** A hundred times slower than in production, so that people can follow. */
export const OPTIONS: RaftOptions = {
  heartbeatMs: 1000,
  electionMinMs: 3000,
  electionMaxMs: 6000,
  maxClockDrift: 0.05,
  maxClockOffsetMs: 60_000,
  maxAppendBytes: MEBIBYTE,
  maxInflightAppends: 8,
  maxInflightBytes: MEBIBYTE,
  maxUncommittedBytes: MEBIBYTE,
  maxApplyLagBytes: MEBIBYTE,
  snapshot: {
    everyEntries: NEVER,
    everyBytes: NEVER,
    expansionFactor: 0,
    keepEntries: 0,
    maxHeldBytes: NEVER,
    chunkBytes: MEBIBYTE,
    maxInflightChunks: 4,
    maxBytesPerSec: Number.POSITIVE_INFINITY,
  },
};

export class World {
  readonly members: readonly SimMember[];
  readonly happened: Happened[] = [];
  readonly deeds: Deed[] = [];
  readonly drops: Drop[] = [];
  nowMs = 0;
  flights: readonly Flight[] = [];
  readonly #acts: readonly Act[];
  /** When the write of each member is durable. */
  readonly #writes = new Map<SimMember, number>();
  readonly #startedMs = new Map<SimMember, number>();
  /** Members that nobody hears, and members that hear nobody either. */
  readonly #muted = new Set<string>();
  readonly #cut = new Set<string>();
  readonly #random: Prng;
  #uncommitted: { readonly member: string; readonly index: number; readonly term: number }[] = [];
  #done = 0;
  #serial = 0;

  constructor({ acts, seed }: { readonly acts: readonly Act[]; readonly seed: number }) {
    this.#random = createPrng(seed);
    this.#acts = acts;
    const origin = firstOrigin(IDS, true);
    const clock = { rate: 1, skewMs: 0 };
    this.members = IDS.map((_, at) => new SimMember(at, IDS, () => OPTIONS, clock, origin));
    for (const member of this.members) this.#start(member);
  }

  runUntil(untilMs: number): void {
    while (this.#next(untilMs));
    this.nowMs = Math.max(this.nowMs, untilMs);
  }

  isCut(id: string): boolean {
    return this.#cut.has(id) || this.#muted.has(id);
  }

  /** The same that a real member says about itself: the page cannot tell the difference. */
  samples(): readonly MemberSample[] {
    return this.members.filter(({ up }) => up).map((member) => this.#sampleOf(member));
  }

  /** Does whatever is due first. Returns false when nothing is due until then. */
  #next(untilMs: number): boolean {
    let atMs = Number.POSITIVE_INFINITY;
    let run: (() => void) | undefined;
    const offer = (dueMs: number, act: () => void): void => {
      if (dueMs >= atMs) return;
      atMs = dueMs;
      run = act;
    };
    const act = this.#acts[this.#done];
    if (act !== undefined) offer(act.atMs, () => this.#do(act));
    for (const flight of this.flights) offer(flight.dueMs, () => this.#arrive(flight));
    for (const member of this.members.filter(({ up }) => up)) {
      offer(this.#writes.get(member) ?? Number.POSITIVE_INFINITY, () => this.#written(member));
      // A deadline that has just passed must not hold the time.
      const dueMs = Math.max(nextDeadline(member.state), this.nowMs + 0.01);
      offer(dueMs, () => this.#step(member, { type: 'timeout' }));
    }
    if (run === undefined || atMs > untilMs) return false;
    this.nowMs = Math.max(this.nowMs, atMs);
    run();
    return true;
  }

  #do({ member: named, name }: Act): void {
    this.#done++;
    const member = this.#find(named);
    const isPossible = member !== undefined && this.#carryOut(name, member);
    this.deeds.push({ atMs: this.nowMs, name, member: isPossible ? member.id : undefined });
  }

  /** Returns false if the member is not in a state for it. */
  #carryOut(name: ActName, member: SimMember): boolean {
    const { id, state, up } = member;
    if (name === 'write') {
      if (!up || state.role !== 'leader') return false;
      this.#write(member);
    } else if (name === 'stop') {
      if (!up) return false;
      member.crash(false, false, this.#nowUs);
      this.#writes.delete(member);
    } else if (name === 'start') {
      if (up) return false;
      member.restart(this.#nowUs);
      this.#start(member);
    } else if (name === 'cut off') this.#cut.add(id);
    else if (name === 'mute') this.#muted.add(id);
    else {
      this.#cut.delete(id);
      this.#muted.delete(id);
    }
    return true;
  }

  #find(named: string): SimMember | undefined {
    const leaders = this.members
      .filter(({ state, up }) => up && state.role === 'leader')
      .sort((a, b) => b.state.term - a.state.term);
    if (named === 'leader') return leaders[0];
    if (named === 'old') return leaders.find(({ id }) => this.isCut(id));
    if (named === 'cut') return this.members.find(({ id }) => this.isCut(id));
    if (named === 'down') return this.members.find(({ up }) => !up);
    if (named === 'follower') {
      return this.members.find(
        (each) => each.up && !leaders.includes(each) && !this.isCut(each.id),
      );
    }
    return this.members.find(({ id }) => id === named);
  }

  #write(member: SimMember): void {
    const op = { serial: ++this.#serial, call: String(this.#serial), size: 10 };
    this.#step(member, { type: 'propose', bodies: [{ length: 10 }], wallMs: this.nowMs }, [op]);
    const { log, term } = member.state;
    this.#uncommitted.push({ member: member.id, index: log.last, term });
  }

  /** Once a later term has committed an entry, no further entry of an earlier term can follow. */
  #settle({ state: { commit, log } }: SimMember): void {
    const termAt = (index: number) => log.runs.findLast(({ from }) => from <= index)?.term ?? 0;
    this.#uncommitted = this.#uncommitted.filter(({ index, member, term }) => {
      if (index > commit && term >= termAt(commit)) return true;
      if (index > commit || termAt(index) !== term) this.drops.push({ atMs: this.nowMs, member });
      return false;
    });
  }

  get #nowUs(): number {
    return Math.round(this.nowMs * 1000);
  }

  #start(member: SimMember): void {
    this.#startedMs.set(member, this.nowMs);
    // A simulated member draws the same timeouts in every run. Here they follow from the seed.
    Object.assign(member.state.prng, createPrng(nextUint32(this.#random)));
    this.#step(member, { type: 'clocks', wallMs: this.nowMs });
    this.#step(member, { type: 'start' });
  }

  #arrive(flight: Flight): void {
    this.flights = this.flights.filter((each) => each !== flight);
    const { entries, from, incarnation, message, to } = flight.letter;
    const sender = this.members[from];
    const receiver = this.members[to];
    if (sender === undefined || receiver === undefined || !receiver.up) return;
    if (this.isLost(flight)) return;
    this.#step(receiver, { type: 'receive', from: sender.id, incarnation, message, entries });
  }

  isLost({ letter }: Flight): boolean {
    const [from, to] = [letter.from, letter.to].map((at) => this.members[at]?.id ?? '');
    return this.isCut(from ?? '') || this.#cut.has(to ?? '');
  }

  #written(member: SimMember): void {
    this.#writes.delete(member);
    const write = member.disk.complete();
    if (write === undefined) return;
    for (const letter of member.release(write.write)) this.#send(letter);
    const { lastIndex, lastTerm } = write;
    this.#step(member, { type: 'written', write: write.write, lastIndex, lastTerm });
  }

  #send(letter: Letter): void {
    const dueMs = this.nowMs + TRAVEL_MS * (1 + nextFloat(this.#random));
    this.flights = [...this.flights, { letter, sentMs: this.nowMs, dueMs }];
  }

  #step(member: SimMember, event: RaftEvent, ops: readonly Op[] = NO_OPS): void {
    const { leader: oldLeader, role: oldRole, term: oldTerm } = member.state;
    const effects = [...member.step(event, this.#nowUs)];
    const applied = effects.map((effect) => this.#run(member, effect, event, ops));
    if (member.disk.start()) this.#writes.set(member, this.nowMs + WRITE_MS);
    const { leader, role, term } = member.state;
    if (role !== oldRole || term !== oldTerm) this.#tell(member.id, { what: 'role', role, term });
    if (leader !== oldLeader) this.#tell(member.id, { what: 'leader', leader, term });
    this.#settle(member);
    const index = Math.max(0, ...applied);
    if (index > 0) this.#step(member, { type: 'applied', index });
  }

  /** Returns the index up to which entries are applied, or 0. */
  #run(member: SimMember, effect: Effect, event: RaftEvent, ops: readonly Op[]): number {
    if (effect.type === 'append') member.append(effect.from, effect.until, effect, ops);
    else if (effect.type === 'accept' && event.type === 'receive') {
      const entries = event.entries as readonly SimEntry[];
      member.accept(effect.from, effect.until, event.message as Append, entries);
    } else if (effect.type === 'write') member.ask(effect);
    else if (effect.type === 'send') {
      const letter = member.envelope(effect);
      if (letter !== undefined) this.#send(letter);
    } else if (effect.type === 'apply') return effect.upTo;
    return 0;
  }

  #tell(member: string, occurrence: Occurrence): void {
    this.happened.push({ atMs: this.nowMs, member, ...occurrence });
  }

  #sampleOf(member: SimMember): MemberSample {
    const { applied, commit, config, following, leader, leading, log, role, term } = member.state;
    const { electionMinMs } = OPTIONS;
    const peers = [...(leading?.progress ?? [])].map(([id, progress]): PeerSample => {
      const { contactMs, match, mode } = progress;
      const silentMs = Math.max(0, this.nowMs - contactMs);
      return { id, match: match > 0 || mode !== 'probe' ? match : undefined, silentMs };
    });
    const heard = 1 + peers.filter(({ silentMs }) => silentMs <= electionMinMs).length;
    const need = Math.floor(config.voters.length / 2) + 1;
    const isLed = leader !== undefined && this.nowMs - following.contactMs <= electionMinMs;
    const hasLeader = role === 'leader' || isLed;
    const canCommit = role === 'leader' ? heard >= need && isEstablished(member.state) : isLed;
    return {
      member: member.id,
      atMs: this.nowMs,
      cluster: 'playground',
      isRunning: true,
      role,
      term,
      leader,
      base: log.base.index,
      last: log.last,
      durable: log.durable,
      commit,
      applied,
      terms: log.runs.map(({ from, term }) => ({ from, term })),
      voters: config.voters,
      learners: config.learners,
      electionTimeoutMs: electionMinMs,
      uptimeMs: this.nowMs - (this.#startedMs.get(member) ?? 0),
      health: {
        reasons: hasLeader ? [] : ['no-leader'],
        hasLeader,
        canCommit,
        ...(role === 'leader'
          ? { votersHeard: heard, faultTolerance: Math.max(0, heard - need) }
          : {}),
      },
      peers,
    };
  }
}
