// Prepares a member for its first write: it has caught up with a leader, a new cluster has agreed
// on the settings of its keys, a restored one has skipped its lost revisions, the cluster has its
// instance ID, and the site has its epoch.
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import type { Lineage } from '../../http/internal.ts';
import { KV_SINCE } from '../../kv/internal.ts';
import type { SyncEngine } from '../../sync/index.ts';
import { type LineageParts, settleLineage } from './lineage.ts';

export interface PrepareParts extends LineageParts {
  readonly engine: SyncEngine | undefined;
  /** Stores or learns the instance ID. */
  readonly settleInstanceId: () => Promise<void>;
  /** Is called when only the site is not ready yet, which the repair of members need not await. */
  readonly caughtUp: (lineage: Lineage | undefined) => void;
  /** Resolves when the member has looked for other clusters on its list. */
  readonly lookForSplit: () => Promise<void>;
  /** Logs what the other members must know about this one. */
  readonly declare?: () => Promise<void>;
  /** Is called with the error of each attempt that has failed. */
  readonly failed: (error: Error) => void;
}

const ATTEMPT_MS = 2000;
const RETRY_MS = 20;
const SLOW_RETRY_MS = 1000;
/** The settings take a few entries, unless a member is down. Then writes do not wait for them. */
const SETTINGS_WAIT_MS = 5000;

/** Resolves with false if `signal` has aborted or the node has ended before. */
export async function prepare(parts: PrepareParts): Promise<boolean> {
  const { clock, engine, failed, logger, node, signal } = parts;
  const isOver = () => signal.aborted || !node.status().running;
  for (let warned = ''; !isOver(); ) {
    try {
      await node.read({ type: 'machine-versions' }, { signal, timeoutMs: ATTEMPT_MS });
      await awaitSettings(parts);
      const lineage = await settleLineage(parts);
      await parts.settleInstanceId();
      parts.caughtUp(lineage);
      await parts.lookForSplit();
      await engine?.start();
      await parts.declare?.();
      return !isOver();
    } catch (error) {
      if (isOver()) break;
      failed(error as Error);
      const isTransient = error instanceof CoxswainError && error.retryable;
      if (!isTransient && String(error) !== warned) {
        warned = String(error);
        logger.error({ err: error }, 'this member cannot take writes yet');
      }
      await pause(clock, isTransient ? RETRY_MS : SLOW_RETRY_MS, signal);
    }
  }
  return false;
}

/**
 * A cluster begins with version 1 of the keys, which has no locks, authors or reasons. And until
 * its settings are in the log, a write is applied with each member's own, so a member that is later
 * started with another `site` would replay that write differently.
 */
async function awaitSettings({ clock, keys, node, signal }: PrepareParts): Promise<void> {
  const untilMs = clock.now() + SETTINGS_WAIT_MS;
  for (;;) {
    const { applied, machineUpgrade, machineVersion } = node.status();
    const wanted = keys.ownCommand({ machineVersion, members: 2 });
    const areFirst = wanted?.type === 'configure' && wanted.adopts === 0;
    const areComing =
      machineVersion < KV_SINCE.replicatedSettings ? machineUpgrade === 'pending' : areFirst;
    const timeoutMs = Math.ceil(untilMs - clock.now());
    if (!areComing || timeoutMs < 1) return;
    await node.waitFor({ applied: applied + 1 }, { signal, timeoutMs }).catch((error: unknown) => {
      if ((error as CoxswainError).code !== 'ERR_TIMEOUT') throw error;
    });
  }
}
