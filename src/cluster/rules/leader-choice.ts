// Decides to which member a stand-in leader hands over. The leader answers all calls, so it should
// be a member whose code was written for the active version.

/** A voter, and the machines for which it has that code and a state that it trusts. */
export interface ServingVoter {
  readonly id: string;
  readonly serves: readonly string[];
}

/**
 * Undefined unless a voter serves more than the leader, so no two hand over to each other. A
 * machine in `stopped` gives no results without its code, so it outweighs all that do.
 */
export function findBetterLeader(
  served: readonly string[],
  voters: readonly ServingVoter[],
  stopped: readonly string[],
): ServingVoter | undefined {
  const rankOf = (serves: readonly string[]) =>
    serves.filter((name) => stopped.includes(name)).length + serves.length / (serves.length + 1);
  const [best] = [...voters].sort((one, other) => rankOf(other.serves) - rankOf(one.serves));
  return best !== undefined && rankOf(best.serves) > rankOf(served) ? best : undefined;
}
