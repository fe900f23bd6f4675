// Members that have left the configuration while `openCluster` replaces their stores.
// Whatever waits for every member counts them as members that are down.
import type { MemberId, MembershipChange, WaitOptions } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { isMember, membersOf } from '../../raft/internal.ts';

/** @internal */
export interface ExpectedMembers {
  /** The members that the cluster waits for, whether or not the configuration has them. */
  ids(): readonly MemberId[];
  /** Those of `ids` that will not vote. */
  learners(): readonly MemberId[];
  /** An operator removes these members, so the cluster stops waiting for them. */
  dismiss(ids: readonly MemberId[], wait: WaitOptions): Promise<void>;
}

/** @internal */
export class AbsentMembers {
  expected: ExpectedMembers | undefined;
  readonly #state: Pick<RaftState, 'config'>;
  readonly #temporary = new WeakSet<MembershipChange>();
  #sinceMs: ReadonlyMap<MemberId, number> = new Map();

  constructor(state: Pick<RaftState, 'config'>) {
    this.#state = state;
  }

  get ids(): readonly MemberId[] {
    return this.expected?.ids().filter((id) => !isMember(this.#state.config, id)) ?? [];
  }

  get voters(): readonly MemberId[] {
    return this.ids.filter((id) => !this.expected?.learners().includes(id));
  }

  /** For each absent member, the time at which this method first found it absent. */
  since(nowMs: number): ReadonlyMap<MemberId, number> {
    this.#sinceMs = new Map(this.ids.map((id) => [id, this.#sinceMs.get(id) ?? nowMs]));
    return this.#sinceMs;
  }

  /** The members of the configuration, and the absent ones. */
  get withPresent(): readonly MemberId[] {
    return [...membersOf(this.#state.config), ...this.ids];
  }

  /** Marks a change whose removals are not meant to last. */
  temporarily(change: MembershipChange): MembershipChange {
    this.#temporary.add(change);
    return change;
  }

  /** The expected members that this change removes for good. */
  dismissedBy(change: MembershipChange): readonly MemberId[] {
    const { remove = [] } = change;
    if (this.#temporary.has(change)) return [];
    return this.expected?.ids().filter((id) => remove.includes(id)) ?? [];
  }

  /** What is left of a change for the configuration, which does not have the absent members. */
  withoutAbsent(change: MembershipChange): MembershipChange {
    const { ids } = this;
    return { ...change, remove: change.remove?.filter((id) => !ids.includes(id)) ?? [] };
  }
}
