// Notices, as a node does, that a member's disk, state machine or process has stalled, and tells
// its core: after every step, when a limit is passed, and when a member wakes.
import type { RaftEvent } from '../../../raft/index.ts';
import type { Plan } from '../plan/plan.ts';
import type { Happening } from '../world/happening.ts';
import type { Op, SimMember } from './sim-member.ts';

/** The simulation that the stalls are part of. */
export interface StallSite {
  readonly plan: Plan;
  readonly nowUs: number;
  schedule(inUs: number, what: Happening): void;
  step(member: SimMember, event: RaftEvent, ops: readonly Op[]): void;
}

interface SimStallWatch {
  /** What the member is working on; undefined for nothing. */
  at: string | undefined;
  /** Since when, by the member's own clock. */
  sinceMs: number;
}

/** What is known about one member in one life. */
interface StallsOfMember {
  readonly life: number;
  readonly store: SimStallWatch;
  readonly machine: SimStallWatch;
  isKnown: boolean;
  /** When to look again, in simulated time. */
  lookUs: number;
}

const NO_OPS: readonly Op[] = [];

export class SimStalls {
  readonly #site: StallSite;
  readonly #desks = new Map<SimMember, StallsOfMember>();

  constructor(site: StallSite) {
    this.#site = site;
  }

  /** Called after every step. */
  look(member: SimMember): void {
    const { nowUs, plan } = this.#site;
    if (plan.stalls.bound === 0 || !member.up || member.stalledUntilUs > nowUs) return;
    const desk = this.#deskOf(member);
    const nowMs = member.localMs(nowUs);
    const { disk, state } = member;
    const isBusy = member.isApplying || state.snapshots.restoring !== undefined;
    const isLate = isBusy && state.applying > state.applied;
    note(desk.store, disk.merged > 0 ? `write ${disk.writing}` : undefined, nowMs);
    note(desk.machine, isLate ? `run ${member.run} ${state.applied}` : undefined, nowMs);
    const dueMs = Math.min(dueOf(desk.store), dueOf(desk.machine)) + boundOf(member, plan);
    if (dueMs > nowMs && dueMs < Number.POSITIVE_INFINITY) this.#plan(member, desk, dueMs);
    this.#tell(member, desk, dueMs <= nowMs);
  }

  /** It is time to look again. */
  due(member: SimMember): void {
    this.#deskOf(member).lookUs = Number.POSITIVE_INFINITY;
    this.look(member);
  }

  /**
   * The member wakes. What was due is late by `lateMs`, and what has arrived meanwhile was handled.
   */
  woke(member: SimMember, lateMs: number): void {
    const { plan } = this.#site;
    if (plan.stalls.bound === 0) return;
    const { life } = member;
    // The stall is over, but may come again. A leader learns about it all the same.
    if (lateMs >= boundOf(member, plan)) this.#tell(member, this.#deskOf(member), true);
    if (member.up && member.life === life) this.look(member);
  }

  #tell(member: SimMember, desk: StallsOfMember, stalled: boolean): void {
    if (desk.isKnown === stalled) return;
    desk.isKnown = stalled;
    this.#site.step(member, { type: 'stall', stalled }, NO_OPS);
  }

  #plan(member: SimMember, desk: StallsOfMember, dueMs: number): void {
    const { nowUs } = this.#site;
    const atUs = Math.max(nowUs + 1, member.simulatedUs(dueMs));
    if (desk.lookUs <= atUs) return;
    desk.lookUs = atUs;
    this.#site.schedule(atUs - nowUs, { type: 'look', member, life: member.life });
  }

  #deskOf(member: SimMember): StallsOfMember {
    const known = this.#desks.get(member);
    if (known?.life === member.life) return known;
    const none = (): SimStallWatch => ({ at: undefined, sinceMs: Number.POSITIVE_INFINITY });
    const { life } = member;
    const lookUs = Number.POSITIVE_INFINITY;
    const desk: StallsOfMember = { life, store: none(), machine: none(), isKnown: false, lookUs };
    this.#desks.set(member, desk);
    return desk;
  }
}

function boundOf({ state }: SimMember, { stalls }: Plan): number {
  return stalls.bound * state.options.electionMinMs;
}

function note(watch: SimStallWatch, at: string | undefined, nowMs: number): void {
  if (watch.at === at) return;
  watch.at = at;
  watch.sinceMs = nowMs;
}

function dueOf({ at, sinceMs }: SimStallWatch): number {
  return at === undefined ? Number.POSITIVE_INFINITY : sinceMs;
}
