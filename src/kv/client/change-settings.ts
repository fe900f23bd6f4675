// Changes the settings of the KvMachines of a running cluster.
import type { WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  checkArgument,
  checkOptions,
  isPlainObject,
  WAIT,
  withMethods,
  wrongArgument,
} from '../../lib/check-arguments.ts';
import { checkCommand } from '../commands/check-command.ts';
import type { KvSettings } from '../commands/settings.ts';
import { compactHistory, readSettings } from './housekeeping.ts';
import { type KvProposer, refusalError } from './propose-writes.ts';

/**
 * Until the leader knows which version of the machine each member can run, it refuses the command.
 * That takes it a few entries.
 */
const MAX_ATTEMPTS = 10;

/**
 * Changes these settings on all members at once, and leaves the others as they are. Versions that
 * no longer have to be kept are removed at once. Rejects with ERR_INVALID_OPTION, and with
 * ERR_CONDITION while a member runs a release that cannot change settings.
 */
export async function changeSettings(
  proposer: KvProposer,
  settings: Partial<KvSettings>,
  wait: WaitOptions = {},
): Promise<void> {
  checkArgument('changeSettings: proposer', proposer, withMethods('propose'));
  if (!isPlainObject(settings)) {
    throw wrongArgument(
      'changeSettings: settings',
      settings,
      'an object such as { keepVersions: 5 }',
    );
  }
  checkOptions('changeSettings', wait, WAIT);
  const command = { type: 'configure', settings } as const;
  checkCommand(command);
  const { keepRevisions, site } = settings;
  // A member refuses `site` from a client, and then nothing may have been removed.
  if (keepRevisions !== undefined && site === undefined)
    await compactFor(proposer, keepRevisions, wait);
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    const { result } = await proposer.propose(command, wait);
    if (result.ok) return;
    if (result.reason !== 'invalid') throw refusalError(result);
  }
  const message =
    'the settings were not changed: a member runs an older release, or cannot be reached. ' +
    'Upgrade or start it, and try again';
  const details = { outcome: 'not-applied', retryable: true } as const;
  throw new CoxswainError('ERR_CONDITION', message, details);
}

/** The command would compact all at once, which blocks the members if that is much. */
async function compactFor(
  proposer: KvProposer,
  keepRevisions: number,
  wait: WaitOptions,
): Promise<void> {
  if (typeof proposer.read !== 'function') return;
  const info = await readSettings(proposer, wait).catch((error: CoxswainError) => {
    if (error.code !== 'ERR_VERSION_UNSUPPORTED') throw error;
  });
  const revision = (info?.revision ?? 0) - keepRevisions;
  if (revision > (info?.oldestRevision ?? 0)) await compactHistory(proposer, { ...wait, revision });
}
