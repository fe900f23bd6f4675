// Decides which versions of the custom machines become active: the highest ones that the code
// of every member has. A member that is silent may run older code, so it defers the upgrade.
//
// The digest of a machine that is written by hand counts while the code of every member has one. A
// release that adds or removes it would otherwise make equal members seem to differ.
import type { Announcement, MachineVersion } from './announcement.ts';

type VersionPairs = readonly MachineVersion[];

export interface VersionsView {
  /** The versions that the leader's code has. */
  readonly supported: VersionPairs;
  readonly active: VersionPairs;
  /** The ids of all other members, including learners. */
  readonly others: readonly string[];
  readonly heard: ReadonlyMap<string, Announcement>;
}

/** Undefined if the leader's code has nothing newer. Empty if others have not announced it. */
export function planVersions(view: VersionsView): VersionPairs | undefined {
  const { heard, active, others, supported } = view;
  const newer = supported.filter((own) => isNews(own, active));
  if (newer.length === 0) return undefined;
  return newer.flatMap((own): VersionPairs => {
    const all = [own, ...others.map((id) => find(heard.get(id)?.machines ?? [], own))];
    const version = Math.min(...all.map((each) => each?.[1] ?? 0));
    const hasDigest = all.every((each) => each?.[2]?.hasDigest === true);
    const common: MachineVersion = own[2] ? [own[0], version, { hasDigest }] : [own[0], version];
    return version > 0 && isNews(common, active) ? [common] : [];
  });
}

/**
 * The member that creates the state of a transactional version. A migration blocks its event loop,
 * so that member is a follower if the leader keeps its majority without the follower. If that will
 * be so once the `coming` members vote, nobody is chosen yet: a blocked leader would delay them.
 */
export function chooseSource(
  { leader, voters }: { readonly leader: string | undefined; readonly voters: readonly string[] },
  hasMigration: boolean,
  coming: number,
): string | undefined {
  if (leader === undefined || !hasMigration) return leader;
  if (voters.length < 3) return voters.length + coming < 3 ? leader : undefined;
  return [...voters].sort().find((id) => id !== leader);
}

/** The version of this machine in a list, or 0. Another kind of machine with its name is not it. */
export function versionIn(versions: VersionPairs, machine: MachineVersion): number {
  return find(versions, machine)?.[1] ?? 0;
}

function isNews(machine: MachineVersion, active: VersionPairs): boolean {
  const [, version = 0, handWritten] = find(active, machine) ?? [];
  return machine[1] > version || machine[2]?.hasDigest !== handWritten?.hasDigest;
}

function find(versions: VersionPairs, [name, , kind]: MachineVersion): MachineVersion | undefined {
  return versions.find(
    (each) => each[0] === name && (each[2] === undefined) === (kind === undefined),
  );
}
