// Checks log time. While most clocks are about right, no leader may begin with a log time that is
// further ahead than members may differ. After that, log time has to run evenly, whatever happens
// to wall clocks.
import { assert } from '../../../lib/assert.ts';
import type { Configuration } from '../../../raft/index.ts';
import type { SimMember } from '../member/sim-member.ts';
import type { Plan } from '../plan/plan.ts';
import type { ClusterView } from './cluster-view.ts';
import { isQuorum } from './quorums.ts';

/** By which share a leader's log time may run faster or slower than its monotonic clock. */
const MAX_CORRECTION = 0.01;

/** The first time stamp of a leader in its term. */
interface Beginning {
  readonly term: number;
  readonly timeMs: number;
  readonly localMs: number;
}

interface Jump {
  readonly atUs: number;
  readonly byMs: number;
}

export class LogTimeJudge {
  readonly #standing: ClusterView;
  /** The largest offset that any member was ever allowed. */
  #offsetMs: number;
  /** How long news about a clock can be on its way, or wait for the next heartbeat. */
  readonly #slackMs: number;
  readonly #jumps = new Map<SimMember, Jump[]>();
  readonly #beginnings = new Map<SimMember, Beginning>();
  /** The most that a majority of the clocks was off. */
  #worstMs = 0;
  #highestMs = 0;
  /** The speed of the fastest clock, and the highest stamp less the time by that clock. */
  readonly #fastestRate: number;
  #carriedMs = Number.NEGATIVE_INFINITY;

  constructor({ clock, network, options }: Plan, standing: ClusterView) {
    this.#standing = standing;
    this.#offsetMs = options.maxClockOffsetMs;
    this.#fastestRate = 1 + clock.rateSpread;
    const slowestMs = (options.electionMaxMs * (1 + clock.optionSpread)) / (1 - clock.rateSpread);
    this.#slackMs = 4 * slowestMs + 20 * network.delayMeanMs + 100;
  }

  /** The options of a member have changed. */
  configured(offsetMs: number): void {
    this.#offsetMs = Math.max(this.#offsetMs, offsetMs);
  }

  /** A member's time of day was set. */
  jumped(member: SimMember, byMs: number, nowUs: number): void {
    for (const config of this.#standing.open()) this.#look(config, nowUs);
    // After a larger jump, a leader steps down.
    if (byMs <= 0 || byMs > this.#offsetMs) return;
    const known = this.#jumps.get(member) ?? [];
    this.#jumps.set(member, [...known, { atUs: nowUs, byMs }]);
  }

  /** A leader stamps entries. `pauseMs` is the longest time that any member did nothing. */
  stamped(member: SimMember, timeMs: number, nowUs: number, pauseMs: number): void {
    const isBeginning = this.#flows(member, timeMs, nowUs);
    const isHighest = timeMs > this.#highestMs;
    this.#highestMs = Math.max(this.#highestMs, timeMs);
    // A member whose wall clock was set counts on from an earlier stamp, even one that was ahead.
    const carriedMs = timeMs - (this.#fastestRate * nowUs) / 1000;
    const isCarried = member.state.setAheadMs !== undefined && carriedMs <= this.#carriedMs + 1;
    this.#carriedMs = Math.max(this.#carriedMs, carriedMs);
    if (isBeginning && isHighest && !isCarried) this.#isInTime(member, timeMs, nowUs, pauseMs);
  }

  /**
   * Checks that log time runs like the leader's own clock. Returns true for the leader's first
   * stamp.
   */
  #flows(member: SimMember, timeMs: number, nowUs: number): boolean {
    const { id, state } = member;
    const localMs = member.localMs(nowUs);
    const begun = this.#beginnings.get(member);
    if (begun?.term !== state.term) {
      this.#beginnings.set(member, { term: state.term, timeMs, localMs });
      return true;
    }
    const passedMs = localMs - begun.localMs;
    const loggedMs = timeMs - begun.timeMs;
    assert(
      Math.abs(loggedMs - passedMs) <= passedMs * MAX_CORRECTION + 2,
      `${id} has counted ${passedMs} ms since it leads, and its entries ${loggedMs} ms`,
    );
    return false;
  }

  #isInTime(member: SimMember, timeMs: number, nowUs: number, pauseMs: number): void {
    this.#look(member.state.config, nowUs);
    const slackMs = this.#slackMs + pauseMs;
    const sinceUs = nowUs - slackMs * 1000;
    const recent = (this.#jumps.get(member) ?? []).filter(({ atUs }) => atUs >= sinceUs);
    const jumpedMs = recent.reduce((sum, { byMs }) => sum + byMs, 0);
    const maxMs = this.#worstMs + this.#offsetMs + slackMs + jumpedMs;
    const aheadMs = timeMs - member.trueMs(nowUs);
    const { id } = member;
    assert(
      aheadMs <= maxMs,
      `${id} begins with a log time ${aheadMs} ms ahead, of ${maxMs} at most`,
    );
  }

  #look(config: Configuration, nowUs: number): void {
    const offMs = (id: string) => Math.abs(this.#standing.member(id)?.errorMs(nowUs) ?? 0);
    const within = [...config.voters, ...config.outgoing].map(offMs).sort((a, b) => a - b);
    const least = within.find((ms) => isQuorum(config, (id) => offMs(id) <= ms));
    this.#worstMs = Math.max(this.#worstMs, least ?? 0);
  }
}
