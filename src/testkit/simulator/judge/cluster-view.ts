// Knows which members can still take part, and whether a majority is left that must be able to make
// progress. Only an observer who sees all stores can know that.
import type { Configuration, ConfigurationAt, MemberId } from '../../../raft/index.ts';
import { changed } from '../../../raft/index.ts';
import { configurationsOf } from '../member/sim-disk.ts';
import type { SimMember } from '../member/sim-member.ts';
import { isQuorum } from './quorums.ts';

export class ClusterView {
  readonly #members: readonly SimMember[];
  readonly #byId: ReadonlyMap<MemberId, SimMember>;
  /** When an id was last added to a configuration. */
  readonly addedUs: Map<MemberId, number> = new Map<MemberId, number>();
  /** The latest configuration that was committed anywhere. */
  committed: ConfigurationAt | undefined;

  constructor(members: readonly SimMember[]) {
    this.#members = members;
    this.#byId = new Map(members.map((member) => [member.id, member]));
  }

  member(id: MemberId): SimMember | undefined {
    return this.#byId.get(id);
  }

  /** The last committed configuration, and all in any log that can follow it. */
  open(): readonly Configuration[] {
    const { committed } = this;
    const open = new Set<Configuration>(committed === undefined ? [] : [committed.config]);
    for (const { disk, up, versions } of this.#members) {
      for (const { config, index } of up ? versions : configurationsOf(disk.entries)) {
        if (index > (committed?.index ?? 1)) open.add(config);
      }
    }
    return [...open];
  }

  /** Does `id` run on the store that counts for it in `config`, or will count once it is pinned? */
  isBearer(config: Configuration, id: MemberId): boolean {
    const member = this.#byId.get(id);
    if (member === undefined || member.isRefused) return false;
    const { incarnation, storeUs } = member;
    const named = config.incarnations.get(id);
    if (named !== undefined) return named === incarnation;
    if (this.addedUs.has(id)) return storeUs <= (this.addedUs.get(id) ?? 0);
    // While no configuration names the store, only a first member's store counts.
    if (member.origin.entries.length === 0) return false;
    return this.#others(config, id).every(
      (other) => (pinOf(other, id) ?? incarnation) === incarnation,
    );
  }

  /**
   * Could the living members elect a leader and commit, in every configuration that can be in
   * force?
   */
  canProgress(
    isDead: (member: SimMember) => boolean,
    open: readonly Configuration[] = this.open(),
  ): boolean {
    const counts = (config: Configuration) => (id: MemberId) => {
      const member = this.#byId.get(id);
      if (member === undefined || isDead(member) || !this.isBearer(config, id)) return false;
      // A member whose machine has diverged votes, but does not lead until it is repaired.
      if (member.isBad) return false;
      return isAdmitted(member) || this.#canBeAdmitted(config, member, isDead);
    };
    return open.every((config) => isQuorum(config, counts(config)) && this.#joins(config, counts));
  }

  /**
   * May this store be lost, and its member come back with a new one as a first member? Only if
   * enough of the first members are left to tell it that its id is taken.
   */
  mayBeEmptied(lost: SimMember, first: readonly MemberId[], asFirst: boolean): boolean {
    const greeting = this.#members.filter((member) => {
      const isTaken = member.emptied > 0 || (member === lost && isAdmitted(lost));
      if (!isTaken || !first.includes(member.id)) return false;
      if (member === lost) return asFirst;
      return !member.isRefused && member.origin.entries.length > 0;
    });
    return greeting.every(({ id }) => {
      const others = first.filter((other) => other !== id);
      const tell = others.filter((other) => other !== lost.id && this.#tells(other, id));
      return others.length > 0 && tell.length * 2 >= others.length;
    });
  }

  /** Does it know an earlier store of `id`, or that `id` is no longer a member? */
  #tells(other: MemberId, id: MemberId): boolean {
    const member = this.#byId.get(other);
    const config = member?.versions.at(-1)?.config;
    if (member === undefined || config === undefined || member.isRefused) return false;
    const ids = [...config.voters, ...config.outgoing, ...config.learners];
    if (!ids.includes(id)) return true;
    return (config.incarnations.get(id) ?? member.disk.known.pins.get(id)) !== undefined;
  }

  /**
   * Is there still a majority when any members in `joining` have become voters? That can happen at
   * any moment.
   */
  #joins(
    config: Configuration,
    counts: (config: Configuration) => (id: MemberId) => boolean,
  ): boolean {
    if (config.joining.length === 0) return true;
    const isCounted = counts(config);
    // The worst case is that only those join which do not count.
    const joining = config.joining.filter(({ id }) => !isCounted(id));
    const gone = joining.map(({ replaces }) => replaces);
    const stay = config.voters.filter((id) => !gone.includes(id));
    const voters = [...stay, ...joining.map(({ id }) => id)];
    return isQuorum({ voters, outgoing: config.outgoing }, isCounted);
  }

  /**
   * A first member is admitted when a majority of the other first members have its store on disk.
   */
  #canBeAdmitted(
    config: Configuration,
    { id, incarnation, log, versions }: SimMember,
    isDead: (member: SimMember) => boolean,
  ): boolean {
    if (log.length === 0) return false;
    const others = this.#others(versions.at(-1)?.config ?? config, id);
    const willing = others.filter((other) => {
      if (isDead(other) || other.log.length === 0) return false;
      // A member that is about to be refused itself cannot tell.
      if (!this.isBearer(config, other.id)) return false;
      return (pinOf(other, id) ?? incarnation) === incarnation;
    });
    return willing.length * 2 > others.length;
  }

  #others({ outgoing, voters }: Configuration, id: MemberId): SimMember[] {
    const ids = new Set([...voters, ...outgoing]);
    return this.#members.filter((member) => member.id !== id && ids.has(member.id));
  }
}

/** By how many ms a member's knowledge about another's time of day may be off. */
const CLOCK_MARGIN_MS = 300;

/** Are the times of day of enough members so close that any of them would vote for any other? */
export function doClocksAgree(
  alive: readonly SimMember[],
  standing: ClusterView,
  nowUs: number,
): boolean {
  const offsets = alive.map(({ state }) => state.options.maxClockOffsetMs);
  const widestMs = Math.min(...offsets) - CLOCK_MARGIN_MS;
  return alive.some((first) => {
    const from = first.wallMs(nowUs);
    const close = alive.filter((member) => {
      const ms = member.wallMs(nowUs) - from;
      return ms >= 0 && ms <= widestMs;
    });
    return standing.canProgress((member) => !close.includes(member));
  });
}

/** The configuration that a change would result in; undefined when the change is refused. */
export function attempted(
  config: Configuration,
  change: Parameters<typeof changed>[1],
): Configuration | undefined {
  try {
    return changed(config, change);
  } catch {
    return undefined;
  }
}

/** Does the member itself say that it takes part? */
export function isAdmitted({ disk, state, up }: SimMember): boolean {
  return up ? state.recognition.admitted : disk.known.admitted;
}

function pinOf({ disk, state, up }: SimMember, id: MemberId): number | undefined {
  return (up ? state.recognition.pins : disk.known.pins).get(id);
}
