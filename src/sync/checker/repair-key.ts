// Repairs one key of this site. The other side repairs its own: each site decides by its own rules,
// and what it writes is in its own log.
import { contentChecksum } from '../../kv/index.ts';
import type { CheckedLink } from '../engine/sync-engine.ts';
import { isFromLostHistory, judgeKey, wasDeleted } from '../stream/index.ts';
import type { ComparedKey, Comparison } from './comparison.ts';

/**
 * Takes the version of the other site, if it still differs and the receiver would have it. Returns
 * true if something was written.
 */
export async function repairKey(
  { peer, site, taker }: CheckedLink,
  comparison: Comparison,
  { key, namespace }: Pick<ComparedKey, 'key' | 'namespace'>,
): Promise<boolean> {
  // This member may lag behind its own cluster. It must not judge by that.
  await site.refresh();
  const [now] = await comparison.look({ names: [{ namespace, key }], hashes: [] }, true);
  const version = now?.there.version;
  if (now === undefined || version === undefined || judgeKey(now.here, now.there) === 'same') {
    return false;
  }
  // The key may have been deleted here long ago. Taking it would bring it back.
  const isUnclear = now.here.version === undefined && wasDeleted(now.here, version) === 'unknown';
  const { checksum, checksumAlgorithm, content } = version;
  const isDamaged = contentChecksum(content, checksumAlgorithm, site.checksum) !== checksum;
  if (isUnclear || isDamaged || isFromLostHistory(site.log, version)) return false;
  const [reception] = await taker.takeLoose(peer.site, [version]);
  return reception?.type === 'taken' || reception?.type === 'resolved';
}
