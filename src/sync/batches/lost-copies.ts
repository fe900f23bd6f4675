// Plans the writes with which a device moves its copies of what its restored hub has lost into
// conflict records. See `lost-at-hub.ts`.
import { idOf } from '../../conflicts/internal.ts';
import type { Write } from '../../kv/index.ts';
import { DISCARD } from '../../kv/internal.ts';
import type { Version } from '../../versions/index.ts';
import { conflictRecords, conflictsOf, RESTORE } from '../conflict-records/stored-conflict.ts';
import { absenceOf, type VersionBatch } from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';
import { type HubFields, lostIn, replacedBy } from './lost-at-hub.ts';

export interface Replacements {
  readonly writes: readonly Write[];
  /** The other versions, and a record for each of `lost`, as if the hub had sent that record. */
  readonly rest: readonly Version[];
  /** The replaced copies whose values differ from those of the hub. */
  readonly lost: readonly Version[];
}

const REASON = 'the hub has lost this version in a restore, and this device may only read it';
const LOST =
  'the hub has lost changes in a restore, to keys that this device may only read. The device ' +
  "now has the hub's values, and keeps the lost ones in its conflict records";

/** The namespaces that must equal the hub's. In the others, a copy may have a second source. */
export function followedIn(
  site: LocalSite,
  hub: string,
  { readOnly = [] }: HubFields,
): readonly string[] {
  return readOnly.filter((namespace) => site.takesOnlyFrom(hub, namespace));
}

/** Adds an absence for each lost key that `changes` do not delete already. */
export function withAbsences(
  site: LocalSite,
  batch: VersionBatch,
  followed: readonly string[],
  changes: readonly Version[],
): readonly Version[] {
  const lost = followed.includes(batch.page?.namespace ?? '') ? lostIn(site.log, batch) : [];
  if (lost.length === 0) return changes;
  const changed = new Set(changes.map(({ key, namespace }) => `${namespace}/${key}`));
  const left = lost.filter(({ key, namespace }) => !changed.has(`${namespace}/${key}`));
  return [...changes, ...left.map((local) => absenceOf(local, site.log.site, DISCARD))];
}

/** Takes out the versions that replace such a copy. */
export function planReplacements(
  site: LocalSite,
  batch: HubFields,
  followed: readonly string[],
  versions: readonly Version[],
): Replacements {
  if (followed.length === 0) return { writes: [], rest: versions, lost: [] };
  const writes: Write[] = [];
  const lost: Version[] = [];
  const rest = versions.flatMap((version) => {
    const local = followed.includes(version.namespace)
      ? replacedBy(site.log, batch, version)
      : undefined;
    if (local === undefined) return version;
    const { checksum, deleted, key, namespace, revision: seen } = local;
    writes.push({ namespace, key, received: { version, take: 'source', seen, replaces: true } });
    if (deleted === version.deleted && checksum === version.checksum) return [];
    lost.push(local);
    return recordOf(version, local);
  });
  return { writes, rest, lost };
}

/** Call it once the replacements are stored. */
export function reportLost({ logger }: LocalSite, peer: string, lost: readonly Version[]): void {
  const [first] = lost;
  if (first === undefined) return;
  logger.warn({ peer, namespace: first.namespace, key: first.key, count: lost.length }, LOST);
}

function recordOf(source: Version, target: Version): Version {
  const { key, namespace } = source;
  const type = 'concurrentModification';
  const conflict = { id: idOf(target, source), type, namespace, key, source, target } as const;
  const record = { conflict, outcome: 'source', by: RESTORE, reason: REASON } as const;
  const content = conflictRecords().encode(record);
  return { ...source, namespace: conflictsOf(namespace), labels: {}, content };
}
