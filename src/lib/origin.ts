// An instance ID begins with the origin of its cluster, which a restore keeps.

export function originOf(instanceId: string): string {
  return instanceId.split('.', 1)[0] as string;
}

/** True if both instance IDs are known, and the two clusters have no history in common. */
export function isRecreated(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && originOf(one) !== originOf(other);
}
