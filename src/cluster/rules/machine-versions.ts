// Decides which versions of the host's own machines come into force: the highest ones that the code
// of every member has. A member that is silent may run older code, so it defers the upgrade.
import type { Announcement } from './announcement.ts';

type VersionPairs = readonly (readonly [name: string, version: number])[];

export interface VersionsView {
  /** The versions that the leader's code has. */
  readonly supported: VersionPairs;
  readonly inForce: VersionPairs;
  /** The ids of all other members, including learners. */
  readonly others: readonly string[];
  readonly heard: ReadonlyMap<string, Announcement>;
}

/** Undefined if the leader's code has nothing newer. Empty if others have not announced it. */
export function planVersions(view: VersionsView): VersionPairs | undefined {
  const { heard, inForce, others, supported } = view;
  const newer = supported.filter(([name, version]) => version > versionIn(inForce, name));
  if (newer.length === 0) return undefined;
  return newer.flatMap(([name, version]) => {
    const theirs = others.map((id) => versionIn(heard.get(id)?.machines ?? [], name));
    const common = Math.min(version, ...theirs);
    return common > versionIn(inForce, name) ? [[name, common] as const] : [];
  });
}

function versionIn(versions: VersionPairs, name: string): number {
  return versions.find(([own]) => own === name)?.[1] ?? 0;
}
