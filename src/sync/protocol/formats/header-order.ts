// Orders two headers from the same peer. Requests and responses travel on several connections, so
// they can arrive out of order. Within one run id, a site's state only moves forward.
import type { SiteHeader } from './messages.ts';

/**
 * True if `received` can be ignored, because the peer sent `latest` after it.
 *
 * A batch that changes nothing advances the checkpoint only in memory, within one revision. Such a
 * checkpoint can also be given up, as after a preview. So checkpoints order headers only during a
 * long poll, whose end lets an earlier checkpoint count again.
 */
export function isStaleHeader(
  received: SiteHeader,
  latest: SiteHeader | undefined,
  isPolling: boolean,
): boolean {
  if (received.cursorHistory !== undefined || latest === undefined) return false;
  // A hub's response tells the grants in the latest header.
  if (received.access?.grantedAt !== latest.access?.grantedAt) return false;
  return isLater(latest, received) || (isPolling && hasReadFurther(latest, received));
}

/**
 * Returns a request's header, updated with the version vector that the peer reached during the long
 * poll. Otherwise each of the peer's own writes would be echoed back to it.
 */
export function withLatestVector(
  requested: SiteHeader,
  latest: SiteHeader | undefined,
  isAgreed: (header: SiteHeader) => boolean,
): SiteHeader {
  if (latest === undefined || !isLater(latest, requested)) return requested;
  // A version vector that refers to a lost history of this site does not apply to the current one.
  return isAgreed(latest) ? { ...requested, versionVector: latest.versionVector } : requested;
}

function isLater(one: SiteHeader, other: SiteHeader): boolean {
  return one.runId !== undefined && one.runId === other.runId && one.revision > other.revision;
}

function hasReadFurther(one: SiteHeader, other: SiteHeader): boolean {
  const [ahead, behind] = [one.checkpoint?.cursor, other.checkpoint?.cursor];
  if (ahead === undefined || ahead.site !== behind?.site) return false;
  const isSameRun = one.runId !== undefined && one.runId === other.runId;
  return isSameRun && one.revision === other.revision && ahead.revision > behind.revision;
}
