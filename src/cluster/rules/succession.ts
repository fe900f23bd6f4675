// Decides which of the processes that share a folder takes over its member.
//
// It is the newest, because a reload stops the older ones next, and because it has the newest code.
// One that is closing takes over only if no other can: it may still have locks to release.
//
// Processes may see different lists, and then disagree. That costs nothing but the order, since the
// lock on the folder admits only one.

export interface Contender {
  /** Unique among the processes of the folder. */
  readonly name: string;
  /** Higher than that of every process that had the folder open when this one opened it. */
  readonly order: number;
  /** False if the folder has refused its code, if its member has failed, or if it is leaving. */
  readonly canHold: boolean;
  readonly isClosing: boolean;
}

/** Undefined if none can run the member. */
export function chooseSuccessor<C extends Contender>(contenders: readonly C[]): C | undefined {
  const byRank = (one: C, other: C) =>
    Number(one.isClosing) - Number(other.isClosing) ||
    other.order - one.order ||
    (one.name < other.name ? 1 : -1);
  return contenders.filter(({ canHold }) => canHold).sort(byRank)[0];
}
