// A log for tests of scans: it has nothing but keys.
import type { SiteLog, Version } from 'coxswain/versions';

export interface ListedKey {
  readonly key: string;
  /** Two sites have the same version of a key if this is the same. */
  readonly edit?: number;
  readonly deleted?: boolean;
  readonly bytes?: number;
}

/** `keys` may be endless, but must be sorted. */
export function listedLog(keys: Iterable<ListedKey>): SiteLog {
  return {
    site: 'eu@1',
    cluster: 'c',
    closed: [],
    revision: 1000,
    floor: 0,
    markAt: () => 0,
    after: () => undefined,
    latest: () => undefined,
    *behind(namespace, behind) {
      for (const listed of keys) if (listed.key > behind) yield versionOf(namespace, listed);
    },
  };
}

function versionOf(namespace: string, listed: ListedKey): Version {
  const { bytes = 1, deleted = false, edit = 1, key } = listed;
  const dot = { site: 'eu@1', revision: edit };
  return {
    namespace,
    key,
    version: 1,
    revision: edit,
    createdAt: 1,
    createdBy: '',
    parents: [],
    checksum: String(edit),
    checksumAlgorithm: 'xxh64',
    deleted,
    kind: deleted ? 'delete' : 'write',
    content: deleted ? undefined : new Uint8Array(bytes),
    stamp: { dot, ctx: { 'eu@1': edit }, hlc: '0' },
  };
}
