// A site that has reached a quota pauses receiving. Nothing is wrong with the refused batch, so the
// checkpoint stays before it, and the sender offers it again until there is room.

import { CoxswainError } from '../../errors.ts';
import { hasCode } from '../../lib/error-helpers.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import type { LocalSite } from './local-site.ts';

export function isOverQuota(error: unknown): error is CoxswainError {
  return hasCode(error, 'ERR_QUOTA_EXCEEDED');
}

/** Records the refusal, and returns an error that also makes sense at the peer. */
export function pauseReceiving(
  site: LocalSite,
  peer: PeerSession,
  cause: CoxswainError,
): CoxswainError {
  const reason = `${site.name} is full, and pauses receiving from ${peer.site}: ${cause.message}`;
  if (peer.overQuota === undefined) site.logger.warn({ peer: peer.site }, reason);
  peer.overQuota = { reason, revision: site.checkpointIn(peer).revision };
  return new CoxswainError(cause.code, reason, { cause, outcome: 'not-applied', retryable: true });
}

export function resumeReceiving(site: LocalSite, peer: PeerSession): void {
  if (peer.overQuota === undefined) return;
  peer.overQuota = undefined;
  site.logger.info(
    { peer: peer.site, recovered: true },
    'this site has room again, and resumes receiving',
  );
}

/** Why receiving is paused. Undefined if it is not, or another member has stored a batch since. */
export function whyFull(site: LocalSite, peer: PeerSession): string | undefined {
  const { overQuota } = peer;
  const isCurrent =
    overQuota !== undefined && overQuota.revision === site.checkpointIn(peer).revision;
  return isCurrent ? overQuota.reason : undefined;
}
