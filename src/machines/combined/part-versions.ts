// Which version each part has while a version of the combined machine is active.
//
// The log has one number for the machine. Two parts may get new versions independently, so no rule
// could tell from that number which part has which version. The host lists it, and adds a row for
// each release that brings a new part or a new version of one.
import { CoxswainError } from '../../errors.ts';
import { leastVersionOf } from '../../lib/least-version.ts';
import type { Parts, PartVersions } from './parts.ts';

const MAX_NAME_LENGTH = 100;

/** Throws ERR_INVALID_OPTION, which names the row and the part. */
export function checkVersions<P extends Parts>(
  parts: P,
  versions: readonly PartVersions<P>[],
): void {
  const names = Object.keys(parts);
  if (names.length === 0) throw refused('parts has no state machine');
  for (const name of names) {
    const { length } = name;
    if (length === 0 || length > MAX_NAME_LENGTH) {
      throw refused(`the name of a part has ${length} characters; accepted: 1 to 100`);
    }
    if (parts[name]?.lastApplied !== undefined) {
      throw refused(`the part '${name}' has 'lastApplied', which needs a log of its own`);
    }
  }
  if (!Array.isArray(versions) || versions.length === 0) {
    const now = names.map((name) => `${name}: ${parts[name]?.version ?? 1}`).join(', ');
    throw refused(`versions has no row; for what your parts are now: [{ ${now} }]`);
  }
  for (const [at, row] of versions.entries()) {
    const before: Readonly<Record<string, number | undefined>> = versions[at - 1] ?? {};
    for (const name of Object.keys(row)) {
      if (!names.includes(name)) throw refused(`versions[${at}] names '${name}', which is no part`);
    }
    for (const name of names) checkVersion(`versions[${at}].${name}`, row[name], before[name]);
  }
  const last: PartVersions<P> = versions.at(-1) ?? {};
  for (const name of names) {
    const supported = parts[name]?.version ?? 1;
    const wanted = last[name];
    if (wanted === undefined) throw refused(`the last row of versions lacks the part '${name}'`);
    if (wanted > supported) {
      throw refused(`versions wants '${name}' at ${wanted}, but this build supports ${supported}`);
    }
    const least = leastVersionOf(parts[name] ?? {});
    if (wanted < least) {
      throw refused(
        `the last row of versions has '${name}' at ${wanted}, but it serves from version ` +
          `${least} on. Keep the rows, and add one with ${name}: ${supported}`,
      );
    }
  }
}

/** The number of the row from which no active part is below its own least version. */
export function leastRowOf<P extends Parts>(
  parts: P,
  versions: readonly PartVersions<P>[],
): number {
  const isTooOld = (row: PartVersions<P>) =>
    Object.entries(parts).some(([name, part]) => (row[name] ?? Infinity) < leastVersionOf(part));
  return versions.findLastIndex(isTooOld) + 2;
}

function checkVersion(name: string, version: number | undefined, before: number | undefined): void {
  if (version === undefined && before === undefined) return;
  const isCount = Number.isSafeInteger(version) && (version ?? 0) >= (before ?? 1);
  if (!isCount) {
    throw refused(`${name} is ${version}; accepted: a whole number from ${before ?? 1}`);
  }
}

function refused(what: string): CoxswainError {
  const details = { outcome: 'not-applied' } as const;
  return new CoxswainError('ERR_INVALID_OPTION', `combineMachines: ${what}`, details);
}
