// The marker with which a member says to which cluster its files belong. The name has it all, as in
// `.owner_5f0c…_604800000_a_00a1b2c3d4e5f6`, so a store that cannot be read is enough.
import { createHash } from 'node:crypto';

export interface OwnerMarker {
  /** The result of `ownerOf`. */
  readonly owner: string;
  /** `keep` periods of the member. */
  readonly keepMs: number;
  /** The prefix of the member's files. */
  readonly prefix: string;
}

const MARKER = /^\.owner_([\da-f]{16})_(\d{1,16})_(.+_[\da-f]{14})$/;

/** A restored or recreated cluster has another instance ID, and so is another owner. */
export function ownerOf(clusterId: string, instanceId: string): string {
  return createHash('sha256').update(`${clusterId} ${instanceId}`).digest('hex').slice(0, 16);
}

export function markersBeginning(owner: string): string {
  return `.owner_${owner}_`;
}

export function markerName({ keepMs, owner, prefix }: OwnerMarker): string {
  return `${markersBeginning(owner)}${keepMs}_${prefix}`;
}

/** Returns undefined for a name that `markerName` has not made. */
export function parseMarkerName(name: string): OwnerMarker | undefined {
  const [, owner, keepMs, prefix] = MARKER.exec(name) ?? [];
  return owner && prefix ? { owner, keepMs: Number(keepMs), prefix } : undefined;
}
