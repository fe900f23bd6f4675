// Skips the revisions that a restored site has lost, with an epoch that suits its oldest peers.
// `kv/commands/skip-commands.ts` has the rule.

import { randomBytes } from 'node:crypto';
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { systemClock } from '../../host/index.ts';
import { type KvMachine, type KvProposer, refusalError } from '../../kv/index.ts';
import { skipCommands } from '../../kv/internal.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  WAIT,
  withMethods,
} from '../../lib/check-arguments.ts';
import { BARRIER } from '../common/metadata-keys.ts';
import { SyncMetadata, startOfRecoveredEpoch } from '../protocol/index.ts';

/** The options of `skipLostRevisions`. */
export interface SkipOptions extends WaitOptions {
  /** Default: the system clock. */
  readonly clock?: Clock | undefined;
}

/**
 * Makes a restored cluster continue at a revision that it has never given out, and resolves with
 * that revision. `openCluster` and `RaftNode.open` do that by themselves. Only a bare node whose
 * keys were replicated by 0.6.0 or earlier at the time of the backup needs this call, before its
 * first write. Keys and their histories stay; reads and watches at earlier revisions fail with
 * ERR_COMPACTED.
 *
 * Rejects with the errors of `propose`.
 */
export async function skipLostRevisions(
  proposer: KvProposer,
  machine: KvMachine,
  options: SkipOptions = {},
): Promise<number> {
  checkArgument('skipLostRevisions: proposer', proposer, withMethods('propose', 'read'));
  checkArgument('skipLostRevisions: machine', machine, withMethods('changeAfter'));
  checkOptions('skipLostRevisions', options, { ...WAIT, clock: CLOCK });
  const { clock = systemClock, ...wait } = options;
  await proposer.read(BARRIER, wait);
  const { siteLog: log } = machine;
  const since =
    log.cluster === undefined ? log.revision : startOfRecoveredEpoch(new SyncMetadata(log, []));
  const epoch = randomBytes(8).toString('hex');
  let { revision } = log;
  for (const command of skipCommands(log, { epoch, since }, clock.wallMs())) {
    const { result } = await proposer.propose(command, wait);
    if (!result.ok) throw refusalError(result);
    revision = result.revision;
  }
  return revision;
}
