// Notices that a follower is far behind its leader, which makes a member of `openCluster` unready.
//
// The problem: c was cut off, and needs a minute to catch up. It hears its leader, but its reads
// time out, and if b is drained meanwhile, no write is committed. Heartbeats do not tell c how far
// the leader has come.
//
// The obvious answer is a read for each probe. But overload refuses or delays reads on all members
// at once, and a load balancer would then have no member left.
//
// The rule: a follower asks for the leader's commit index, as a read does, but without a query or a
// place in the queue. The follower is behind if it takes too long to store or to apply the log up
// to there, and stays so until it has passed such a check in time. A majority has stored whatever
// is committed, and a leader is never behind. A follower also asks when it loses its leader, so
// after a long partition it is behind from the moment of its return.
import type { RaftState } from '../../raft/index.ts';
import type { IndexRequest, Reads } from '../requests/reads.ts';
import { STUCK_MS } from './stalls.ts';

export interface LagWatchParts {
  readonly state: RaftState;
  readonly reads: Pick<Reads<never, never>, 'requestIndex'>;
}

/** The least time between two checks of a follower that keeps up. */
const CHECK_EVERY_MS = 1000;
/** The time limit for storing the entries. Applying them may take as long as a stall may. */
const STORE_MS = 3000;

export class LagWatch {
  readonly #parts: LagWatchParts;
  #isStarted = false;
  #wasProbed = false;
  /** The request of the check that is under way. */
  #request: IndexRequest | undefined;
  /** When the latest check began, and the member's commit index then. */
  #latest = { atMs: Number.NEGATIVE_INFINITY, commit: 0 };
  #isCheckLate = false;
  #isBehind = false;

  constructor(parts: LagWatchParts) {
    this.#parts = parts;
  }

  /** Begins the checks. A bare node makes none. */
  start(): void {
    this.#isStarted = true;
  }

  /** True if the member is behind. Also asks for a check, in case no entry gets through. */
  probe(): boolean {
    this.#wasProbed = true;
    return this.#isBehind;
  }

  /** A process that was frozen cannot know what it has missed. */
  beginTurn(lateMs: number): void {
    if (!this.#isStarted || lateMs < STUCK_MS) return;
    this.#request = undefined;
    this.#isBehind = true;
  }

  endTurn(): void {
    if (!this.#isStarted) return;
    if (this.#parts.state.role === 'leader') {
      this.#request = undefined;
      this.#isBehind = false;
      return;
    }
    if (this.#request !== undefined) this.#judge(this.#request);
    if (this.#request === undefined && this.#isDue()) this.#beginCheck();
  }

  #judge({ index = Number.POSITIVE_INFINITY }: IndexRequest): void {
    const { applied, log, now, options } = this.#parts.state;
    if (applied >= index) {
      this.#request = undefined;
      this.#isBehind = this.#isCheckLate;
      return;
    }
    const limitMs = Math.max(log.durable < index ? STORE_MS : STUCK_MS, options.electionMinMs);
    this.#isCheckLate ||= now - this.#latest.atMs > limitMs;
    this.#isBehind ||= this.#isCheckLate;
  }

  /** An idle follower that nobody probes sends nothing. */
  #isDue(): boolean {
    const { commit, leader, now, snapshots } = this.#parts.state;
    const latest = this.#latest;
    if (this.#isBehind || leader === undefined) return true;
    const isBusy = commit !== latest.commit || snapshots.incoming !== undefined;
    return now - latest.atMs >= CHECK_EVERY_MS && (this.#wasProbed || isBusy);
  }

  #beginCheck(): void {
    const { reads, state } = this.#parts;
    this.#request = reads.requestIndex();
    this.#latest = { atMs: state.now, commit: state.commit };
    this.#isCheckLate = false;
    this.#wasProbed = false;
  }
}
