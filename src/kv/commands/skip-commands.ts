// Lets a restored cluster skip the revisions that it has lost.
//
// The problem: a client has read a key at revision 12, and the cluster is restored to revision 10.
// Two writes later, the key has another value at revision 12. The client's poll is answered with
// "not modified", and its compare-and-set overwrites a value that it has never seen.
//
// The obvious answer is to add a large number, as etcd does. But if the same backup is restored
// twice, both clusters then give out the same revisions.
//
// The rule: the next revision follows from the time of day, which runs faster than any cluster
// writes. The site begins a new epoch first. Otherwise its version vector would claim all skipped
// revisions of the old epoch, and its peers would not send the lost writes back.
import type { SiteLog } from '../../versions/index.ts';
import type { KvCommand } from './commands.ts';
import { DEFAULT_SITE } from './settings.ts';

const ORIGIN_MS = Date.UTC(2026, 0);
const REVISIONS_PER_MS = 100;
/** The distance that is skipped if the clock is obviously wrong. */
const FALLBACK_REVISIONS = 1e9;
/** The clock reaches this in 2070. It leaves room for as many writes again. */
const MAX_BY_CLOCK = 2 ** 47;

/** The new epoch takes the site's writes after the revision `since`. */
export function skipCommands(
  { revision, site }: Pick<SiteLog, 'revision' | 'site'>,
  { epoch, since }: { readonly epoch: string; readonly since: number },
  wallMs: number,
): readonly KvCommand[] {
  const skip = { type: 'skip', to: unusedRevision(revision, wallMs) } as const;
  if (site === DEFAULT_SITE) return [skip];
  return [{ type: 'epoch', from: site, epoch, since, cluster: '' }, skip];
}

function unusedRevision(revision: number, wallMs: number): number {
  const byClock = Math.floor(wallMs - ORIGIN_MS) * REVISIONS_PER_MS;
  const isPlausible = byClock > Math.max(revision, FALLBACK_REVISIONS) && byClock <= MAX_BY_CLOCK;
  return isPlausible ? byClock : revision + FALLBACK_REVISIONS;
}
