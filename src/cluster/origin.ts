// A birth id begins with the origin of its cluster, which a restore keeps.

export function originOf(birth: string): string {
  return birth.split('.', 1)[0] as string;
}

/** True if both birth ids are known, and the two clusters have no history in common. */
export function areTwins(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && originOf(one) !== originOf(other);
}
