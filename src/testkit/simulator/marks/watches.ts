// Everything that looks for marks, in single steps and across several.
import type { Effect, RaftEvent } from '../../../raft/index.ts';
import { isMember, type Summary } from '../../../raft/index.ts';
import type { ClusterView } from '../judge/cluster-view.ts';
import type { SimMember } from '../member/sim-member.ts';
import type { SimReads } from '../member/sim-reads.ts';
import type { Mark } from './mark-labels.ts';
import { observeStep } from './marks.ts';
import { MembersWatch } from './marks-members.ts';
import { ReadsWatch } from './marks-reads.ts';
import { observeSignals } from './marks-signals.ts';
import { SnapshotsWatch } from './marks-snapshots.ts';
import { StallsWatch } from './marks-stalls.ts';

/** What the marks see of a run. */
export interface WatchedRun {
  readonly members: readonly SimMember[];
  readonly standing: ClusterView;
  readonly reads: Pick<SimReads<unknown, unknown>, 'isAsked'>;
  mark(label: Mark): void;
}

export class Watches {
  readonly #watched: WatchedRun;
  readonly #say: (label: Mark) => void;
  readonly #changes: MembersWatch;
  readonly #reads: ReadsWatch;
  readonly #snapshots: SnapshotsWatch;
  readonly #stalls: StallsWatch;

  constructor(watched: WatchedRun) {
    this.#watched = watched;
    this.#say = (label) => watched.mark(label);
    this.#changes = new MembersWatch(this.#say);
    this.#reads = new ReadsWatch(this.#say, (member, term) => this.#isCutOff(member, term));
    this.#snapshots = new SnapshotsWatch(this.#say);
    this.#stalls = new StallsWatch(this.#say);
  }

  observe(before: Summary, event: RaftEvent, member: SimMember, effects: readonly Effect[]): void {
    const { standing } = this.#watched;
    observeStep(before, event, member.state, effects, this.#say);
    observeSignals(before, event, member, this.#say);
    const { committed } = standing;
    const isRemoved = committed !== undefined && !isMember(committed.config, member.id);
    this.#changes.observe(before, event, member, effects, isRemoved);
    this.#snapshots.observe(before, event, member, effects);
    this.#reads.observe(before, event, member, effects);
    const from = event.type === 'receive' ? standing.member(event.from) : undefined;
    this.#stalls.observe(before, event, member, from);
  }

  #isCutOff(member: SimMember, term: number): boolean {
    const { members, reads } = this.#watched;
    return (
      reads.isAsked(member) &&
      members.some(({ state, up }) => up && state.role === 'leader' && state.term > term)
    );
  }
}
