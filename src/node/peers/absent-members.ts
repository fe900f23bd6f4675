// Members that have left the configuration while `openCluster` replaces their stores.
// Whatever waits for every member counts them as members that are down.
import type { MemberId, MembershipChange, WaitOptions } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { isMember, membersOf } from '../../raft/index.ts';

/** @internal */
export interface ExpectedMembers {
  /** The members that the cluster waits for, whether or not the configuration has them. */
  ids(): readonly MemberId[];
  /** Those of `ids` that will not vote. */
  learners(): readonly MemberId[];
  /** Those of `ids` that are healing, and will vote again. */
  voters(): readonly MemberId[];
  /** The last entry that these lists reflect. */
  appliedIndex(): number;
  /** An operator removes these members, so the cluster stops waiting for them. */
  dismiss(ids: readonly MemberId[], wait: WaitOptions): Promise<void>;
}

/** @internal */
export class AbsentMembers {
  expected: ExpectedMembers | undefined;
  /** After this long a silence, adding a member's id at another address replaces that member. */
  replaceAfterMs: number | undefined;
  /** True while this leader writes the records that `expected` reads. */
  isRecording = false;
  readonly #leaving = new Set<readonly MemberId[]>();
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

  /** The absent voters, and the learners that will be further voters once they have caught up. */
  get comingVoters(): readonly MemberId[] {
    const added = this.#state.config.joining.filter(({ replaces }) => replaces === undefined);
    return [...this.voters, ...added.map(({ id }) => id)];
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

  /**
   * The members whose code a new version needs. The cluster stops expecting a healing member just
   * before its replacement is added, so a member that is leaving still counts.
   */
  get neededForVersions(): readonly MemberId[] {
    return [...new Set([...this.withPresent, ...this.leaving])];
  }

  /** Marks a change whose removals are not meant to last. */
  temporarily(change: MembershipChange): MembershipChange {
    this.#temporary.add(change);
    return change;
  }

  isTemporary(change: MembershipChange): boolean {
    return this.#temporary.has(change);
  }

  /** The members that calls are removing or replacing for good. Their healing has to wait. */
  get leaving(): readonly MemberId[] {
    return [...this.#leaving].flat();
  }

  /** Runs the call that makes `change`, with the members that it removes for good. */
  async during<T>(
    change: MembershipChange,
    call: (leaving: readonly MemberId[]) => Promise<T>,
  ): Promise<T> {
    const { remove = [], replace = [] } = change;
    const ids = this.#temporary.has(change) ? [] : [...remove, ...replace.map(({ id }) => id)];
    this.#leaving.add(ids);
    try {
      return await call(ids);
    } finally {
      this.#leaving.delete(ids);
    }
  }

  /** Does `expected` know of every healing that has begun, given this commit index? */
  isCurrent(commit: number): boolean {
    return !this.isRecording && (this.expected?.appliedIndex() ?? commit) >= commit;
  }

  /** The voters that still heal after a change. A healing has its own rule for the majority. */
  votersAfter(change: MembershipChange, leaving: readonly MemberId[]): readonly MemberId[] {
    if (this.#temporary.has(change)) return [];
    const ids = new Set([...this.voters, ...(this.expected?.voters() ?? [])]);
    return [...ids].filter((id) => !leaving.includes(id) && !change.demote?.includes(id));
  }

  /**
   * What a change means for the configuration, in which the `healing` members may be missing, or be
   * learners. Such a member has no vote to hand over, so it leaves at once if it is replaced. If
   * that member was to replace a voter, its successor replaces that voter.
   */
  translate(change: MembershipChange, healing: readonly MemberId[]): MembershipChange {
    const { config } = this.#state;
    const { add = [], promote = [], remove = [], replace = [] } = change;
    const early = replace.filter(({ id }) => healing.includes(id) && !config.voters.includes(id));
    const inherited = early.flatMap(({ by, id }) => {
      const voter = config.joining.find((each) => each.id === id)?.replaces;
      return voter === undefined || remove.includes(voter) ? [] : { id: voter, by };
    });
    const successors = early.flatMap(({ by }) =>
      inherited.some((one) => one.by === by) ? [] : by,
    );
    const learners = successors.filter(({ id }) => config.learners.includes(id));
    const removed = [...remove, ...early.map(({ id }) => id)];
    return {
      ...change,
      add: [...add, ...successors.filter((each) => !learners.includes(each))],
      promote: [...promote, ...learners.map(({ id }) => id)],
      remove: removed.filter((id) => isMember(config, id) || !healing.includes(id)),
      replace: [...replace.filter((each) => !early.includes(each)), ...inherited],
    };
  }

  /** Those of `ids` that the cluster waits for. A record ends before its member votes again. */
  healingOf(ids: readonly MemberId[]): readonly MemberId[] {
    if (this.expected === undefined) return [];
    const all = [...this.expected.ids(), ...this.#state.config.joining.map(({ id }) => id)];
    return ids.filter((id) => all.includes(id));
  }
}
