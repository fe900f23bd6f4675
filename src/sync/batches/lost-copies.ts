// Plans the writes with which a device gives up its copies of what its restored hub has lost. See
// `protocol/batches/lost-at-hub.ts`. A device with a second peer cannot tell whose copies it has.
import { idOf } from '../../conflicts/internal.ts';
import type { Write } from '../../kv/index.ts';
import { DISCARD } from '../../kv/internal.ts';
import type { Version } from '../../versions/index.ts';
import { conflictRecords, conflictsOf } from '../conflict-records/stored-conflict.ts';
import {
  absenceOf,
  discardedIn,
  type HubFields,
  replacedBy,
  type VersionBatch,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';

const REASON = 'the hub has lost this version in a restore, and this device may only read it';

/** Adds an absence for each discarded key that `changes` do not delete already. */
export function withDiscarded(
  site: LocalSite,
  batch: VersionBatch,
  changes: readonly Version[],
): readonly Version[] {
  const discarded = discardedIn(site.log, batch);
  if (discarded.length === 0 || !site.hasOnePeer) return changes;
  const changed = new Set(changes.map(({ key, namespace }) => `${namespace}/${key}`));
  const left = discarded.filter(({ key, namespace }) => !changed.has(`${namespace}/${key}`));
  return [...changes, ...left.map((local) => absenceOf(local, site.log.site, DISCARD))];
}

/**
 * Takes out the versions that replace such a copy. `rest` has the others, and the conflict record
 * of each copy that was not discarded on purpose, as if the hub had sent that record.
 */
export function planReplacements(
  site: LocalSite,
  batch: HubFields,
  versions: readonly Version[],
): { readonly writes: readonly Write[]; readonly rest: readonly Version[] } {
  if (!batch.readOnly?.length || !site.hasOnePeer) return { writes: [], rest: versions };
  const writes: Write[] = [];
  const rest = versions.flatMap((version) => {
    const local = replacedBy(site.log, batch, version);
    if (local === undefined) return version;
    const { key, namespace, revision: seen } = local;
    writes.push({ namespace, key, received: { version, take: 'source', seen, replaces: true } });
    return batch.isRewound ? [] : recordOf(version, local);
  });
  return { writes, rest };
}

function recordOf(source: Version, target: Version): Version {
  const { key, namespace } = source;
  const type = 'concurrentModification';
  const conflict = { id: idOf(target, source), type, namespace, key, source, target } as const;
  const record = { conflict, outcome: 'source', by: 'restore', reason: REASON } as const;
  const content = conflictRecords().encode(record);
  return { ...source, namespace: conflictsOf(namespace), labels: {}, content };
}
