// A restore waits for the operator where sync would undo it. A restored hub has the devices and
// grants of its backup, and the peers of a site that went back to a point in time still have the
// writes that were meant to go. The wait is the key `restored` in `.sync`, so it outlasts restarts.
import { CoxswainError } from '../../errors.ts';
import type { SiteLog } from '../../versions/index.ts';
import { metadataRevision, metadataWrite, readMetadata } from '../common/metadata-keys.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import type { LocalSite } from './local-site.ts';

/** Why a restored site does not sync until `confirmRestore` is called. */
export type RestoreCause = 'hub' | 'point-in-time';

/** The end of the wait after a restore. */
export interface ConfirmedRestore {
  /** The last revision before any peer was served. A rollback to it undoes what they send back. */
  readonly revision: number;
}

export const RESTORED_KEY = 'restored';
/** Its revision is the result of the confirmation, also for a call that is repeated. */
const RESUMED_KEY = 'resumed';
const WAITS = 'was restored, and waits for its operator';
const CAUSES: Readonly<Record<RestoreCause, string>> = {
  hub: 'its backup may have revoked devices and outdated grants',
  'point-in-time': 'its peers would send back the writes that the restore has discarded',
};

export function restoreCauseIn(log: SiteLog): RestoreCause | undefined {
  return readMetadata<{ cause: RestoreCause }>(log, RESTORED_KEY).value?.cause;
}

/** Undefined unless the site waits. */
export function whyWaiting({ log, name }: LocalSite): string | undefined {
  const cause = restoreCauseIn(log);
  if (cause === undefined) return undefined;
  return (
    `${name} ${WAITS}, because ${CAUSES[cause]}. ` +
    `At ${name}, run \`coxswain peers resume\`, or call sync.confirmRestore()`
  );
}

/** True if a peer has answered with this message because that peer waits. */
export function saysWaiting(message: string): boolean {
  return message.includes(WAITS);
}

/** The error is retryable, so a device does not take it for a revocation. */
export function checkNotWaiting(site: LocalSite): void {
  const reason = whyWaiting(site);
  if (reason === undefined) return;
  throw new CoxswainError('ERR_CLOSED', reason, { outcome: 'not-applied', retryable: true });
}

/** Call it before the epoch begins, after which nothing shows that the site was restored. */
export async function beginWait(site: LocalSite, cause: RestoreCause): Promise<void> {
  // The backup may be from a site that was still waiting.
  if (restoreCauseIn(site.log) === 'point-in-time') return;
  await site.propose({
    type: 'write',
    by: 'sync',
    writes: [metadataWrite(RESTORED_KEY, { cause })],
  });
  await site.refresh();
}

export async function endWait(site: LocalSite): Promise<ConfirmedRestore> {
  const { log } = site;
  await site.refresh();
  const cause = restoreCauseIn(log);
  if (cause !== undefined) {
    const removal = { namespace: METADATA_NAMESPACE, key: RESTORED_KEY, delete: true };
    const writes = [removal, metadataWrite(RESUMED_KEY, {})];
    await site.propose({ type: 'write', by: 'confirmRestore', writes });
    await site.refresh();
    site.logger.info({ cause, notice: true }, 'a restore was confirmed, so this site syncs again');
  }
  const revision = metadataRevision(log, RESUMED_KEY);
  if (revision > 0) return { revision };
  const message = 'confirmRestore: this site does not wait after a restore';
  throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
}
