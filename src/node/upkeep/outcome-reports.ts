// With `verifyContinuously`, followers send the hashes of their results to the leader, which
// compares them with its own. A difference only brings the next digest forward: a command may
// return a random number and still leave equal states.
import type { Logger, MemberId } from '../../contracts/index.ts';
import type { OutcomeReport, ResultWindow } from '../../formats/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { AppliedPoint } from '../machine/applied-point.ts';
import type { OutcomeLog } from '../machine/outcome-log.ts';
import type { Divergence } from './divergence.ts';
import type { ReportSender } from './report-sender.ts';
import type { Upgrades } from './upgrades.ts';
import type { Verifier } from './verifier.ts';

export interface OutcomeReportsParts {
  readonly state: RaftState;
  readonly options: { readonly logger: Logger };
  readonly outcomes: OutcomeLog;
  readonly applied: Pick<AppliedPoint, 'index'>;
  readonly divergence: Pick<Divergence, 'digests' | 'isDiverged'>;
  readonly verifier: Pick<Verifier, 'urge'>;
  readonly upgrades: Pick<Upgrades, 'isMixed'>;
  readonly reports: Pick<ReportSender, 'send'>;
}

const REPORT_MS = 250;

export class OutcomeReports {
  readonly #parts: OutcomeReportsParts;
  /** On the leader: the latest report from each follower. */
  readonly #heard = new Map<MemberId, readonly ResultWindow[]>();
  #hasWarned = false;
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: OutcomeReportsParts) {
    this.#parts = parts;
  }

  leaderChanged(): void {
    const { outcomes, state, verifier } = this.#parts;
    this.#heard.clear();
    outcomes.hasNews = true;
    if (state.role === 'leader') verifier.urge(state.log.last);
  }

  /** The state is from a snapshot, or from the machine's own store, and needs a digest. */
  stateReplaced(): void {
    this.#parts.outcomes.clear();
    this.#parts.outcomes.hasNews = true;
  }

  receive(from: MemberId, { undigestedAt, windows }: OutcomeReport): void {
    const { state, verifier } = this.#parts;
    const progress = state.leading?.progress.get(from);
    if (progress === undefined || progress.stranger) return;
    if (undigestedAt > 0) verifier.urge(Math.min(undigestedAt, state.log.last));
    this.#heard.set(from, windows);
    this.#compare(from, windows);
  }

  nextExpiry(): number {
    const { outcomes, state } = this.#parts;
    const isWanted = outcomes.hasNews && state.leader !== undefined;
    return isWanted ? this.#reportedMs + REPORT_MS : Number.POSITIVE_INFINITY;
  }

  expire(nowMs: number): void {
    if (nowMs < this.nextExpiry()) return;
    const { applied, divergence, outcomes, reports, state } = this.#parts;
    this.#reportedMs = nowMs;
    outcomes.hasNews = false;
    if (state.leader === undefined || divergence.isDiverged) return;
    if (state.role === 'leader') {
      // A follower may have been ahead of this member when it reported.
      for (const [id, windows] of this.#heard) this.#compare(id, windows);
      return;
    }
    const undigestedAt = divergence.digests.length === 0 ? applied.index : 0;
    reports.send(state.leader, { type: 'outcome-report', undigestedAt, windows: outcomes.windows });
  }

  #compare(member: MemberId, windows: readonly ResultWindow[]): void {
    const { options, outcomes, upgrades, verifier } = this.#parts;
    if (upgrades.isMixed) return;
    const differing = windows.filter(({ first, hash, last }) =>
      outcomes.windows.some(
        (local) => local.first === first && local.last === last && local.hash !== hash,
      ),
    );
    for (const { last } of differing) verifier.urge(last);
    const [window] = differing;
    if (window === undefined || this.#hasWarned) return;
    this.#hasWarned = true;
    const { first, last } = window;
    options.logger.warn(
      { member, first, last },
      `the commands from entry ${first} to ${last} gave other results on ${member} than on the ` +
        'leader, so the states are compared. Unless a result is meant to be random, look for a ' +
        'command that is not deterministic',
    );
  }
}
