// Reads and writes the small JSON records in the namespace `.sync`.
import type { KvQuery, Write } from '../../kv/index.ts';
import { decodeUtf8, encodeUtf8 } from '../../lib/encodings.ts';
import type { SiteLog } from '../../versions/index.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';

/** A read barrier. The member that answers this query has applied all confirmed writes. */
export const BARRIER: KvQuery = { type: 'get', namespace: METADATA_NAMESPACE, key: 'any' };

/** The revision is 0 if the key does not exist. */
export function readMetadata<T>(
  log: SiteLog,
  key: string,
): { readonly value: T | undefined; readonly revision: number } {
  const { content, revision = 0 } = log.latest(METADATA_NAMESPACE, key) ?? {};
  if (content === undefined) return { value: undefined, revision: 0 };
  return { value: JSON.parse(decodeUtf8(content)) as T, revision };
}

export function metadataRevision(log: SiteLog, key: string): number {
  const version = log.latest(METADATA_NAMESPACE, key);
  return version?.deleted === false ? version.revision : 0;
}

/** True if a device with this name was removed, and has not been added again. */
export function isRevoked(log: SiteLog, name: string): boolean {
  return metadataRevision(log, `revoked ${name}`) > 0;
}

export function metadataWrite(key: string, value: object): Write {
  const content = encodeUtf8(JSON.stringify({ format: 1, ...value }));
  return { namespace: METADATA_NAMESPACE, key, content, contentType: 'application/json' };
}

/** The names of the sites that have a record `KIND NAME`. */
export function sitesWithMetadata(log: SiteLog, kind: string): readonly string[] {
  const sites: string[] = [];
  for (const { deleted, key } of log.behind(METADATA_NAMESPACE, `${kind} `)) {
    if (!key.startsWith(`${kind} `)) break;
    if (!deleted) sites.push(key.slice(kind.length + 1));
  }
  return sites;
}
