// Establishes a site's identity before it contacts any peer: its name, and an epoch that no other
// copy of its data has.
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import { DEFAULT_SITE, type KvMachine } from '../../kv/index.ts';
import { type SiteId, siteNameOf } from '../../versions/index.ts';
import { startOfRecoveredEpoch } from '../protocol/index.ts';
import { membersOf, type SyncProposer } from './engine-options.ts';
import type { LocalSite } from './local-site.ts';
import { beginWait, type RestoreCause, whyWaiting } from './restore-wait.ts';
import { nameEarlierWrites } from './unnamed-writes.ts';

const WAITING = 'this site was restored, and does not sync until an operator resumes it';
const RETRY_MS = 100;
/** The timeout of the start. */
const START_MS = 30_000;

/** Unlike the refusal of a command that needs a later machine version, it does not pass. */
class UnnamedSite extends CoxswainError {
  constructor() {
    const message =
      "a site needs a name: give its KvMachine a 'site', as in eu@1, or call " +
      "changeSettings(node, { site: 'eu@1' })";
    super('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
  }
}

/**
 * Retries during an election, and until every member runs a release that supports epochs. Returns
 * early if `signal` is aborted. `causeOfWait` is asked only if the site has just been recovered.
 */
export async function prepareSite(
  site: LocalSite,
  proposer: SyncProposer,
  signal: AbortSignal,
  causeOfWait: () => RestoreCause | undefined,
): Promise<void> {
  const { clock } = site;
  const untilMs = clock.now() + START_MS;
  while (!signal.aborted) {
    try {
      await site.refresh();
      await adoptName(site, proposer);
      const cause = isRecovered(site) ? causeOfWait() : undefined;
      if (cause !== undefined) await beginWait(site, cause);
      const { site: epoch } = site.log;
      await beginEpochs(site, signal);
      await site.lineage.beginRun(site.log.site !== epoch);
      await site.grants.store();
      const reason = whyWaiting(site);
      if (reason !== undefined) site.logger.warn({ reason }, WAITING);
      return;
    } catch (error) {
      const { code, retryable } = error as Partial<CoxswainError>;
      // Members that start together write the same records.
      const isTransient = retryable || code === 'ERR_CONDITION' || code === 'ERR_INVALID_OPTION';
      if (!isTransient || error instanceof UnnamedSite || clock.now() > untilMs) throw error;
    }
    await pause(clock, RETRY_MS, signal);
  }
}

/** The name that the site has, or is about to get from the settings of this member. */
export function expectedNameOf(machine: KvMachine): string {
  return siteNameOf(newNameOf(machine)?.site ?? machine.siteLog.site);
}

/** This member's `site` setting, if it is new and its name differs from the one in effect. */
function newNameOf(machine: KvMachine): { site: SiteId; adopts: number } | undefined {
  const command = machine.ownCommand({ machineVersion: machine.version, members: 1 });
  if (command?.type !== 'configure' || command.adopts === 0) return undefined;
  const { adopts = 0, settings } = command;
  const { site = DEFAULT_SITE } = settings;
  const isNew = site !== DEFAULT_SITE && siteNameOf(site) !== siteNameOf(machine.siteLog.site);
  return isNew ? { site, adopts } : undefined;
}

/**
 * A single member adopts its settings automatically, but possibly after the engine has started. A
 * cluster keeps its name, because its members may disagree about a new one, unless it has just been
 * recovered from a backup.
 */
async function adoptName(site: LocalSite, proposer: SyncProposer): Promise<void> {
  const wanted = newNameOf(site.machine);
  if (wanted === undefined) return;
  const { site: id } = site.log;
  if (id === DEFAULT_SITE || isRecovered(site) || membersOf(proposer) === 1) {
    const { adopts } = wanted;
    await site.propose({ type: 'configure', settings: { site: wanted.site }, adopts });
    return site.refresh();
  }
  const message =
    `this member was started with the site ${wanted.site}, but its cluster is ${site.name}; ` +
    'to rename the cluster, call changeSettings before the engine starts';
  site.nameWarning = message;
  site.logger.warn({ site: id, given: wanted.site }, message);
}

function isRecovered({ cluster, log }: LocalSite): boolean {
  return log.cluster !== undefined && log.cluster !== cluster;
}

async function beginEpochs(site: LocalSite, signal: AbortSignal): Promise<void> {
  const { metadata, log } = site;
  if (log.site === DEFAULT_SITE) throw new UnnamedSite();
  if (log.cluster === undefined) {
    await nameEarlierWrites(site, signal);
    // Another member may have been faster.
    if (log.cluster === undefined) await site.lineage.beginEpoch(log.revision, 'first');
    return;
  }
  const before = log.closed.at(-1);
  const isRenamed = before !== undefined && siteNameOf(before.site) !== site.name;
  // Another copy may have had the new name before, and with it the epoch from the settings.
  if (isRenamed && metadata.confirmed() === 0) await site.lineage.beginEpoch(before.end, 'renamed');
  else if (log.cluster !== site.cluster)
    await site.lineage.beginEpoch(startOfRecoveredEpoch(metadata), 'recovered');
  await nameEarlierWrites(site, signal);
}
