// Prepares a member for its first write: it has caught up with a leader, the least version of the
// keys is active, a new cluster has agreed on the settings of its keys, a restored one has skipped
// its lost revisions, the cluster has its instance ID, and the site has its epoch.
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import type { Lineage } from '../../http/internal.ts';
import type { SyncEngine } from '../../sync/index.ts';
import { type LineageParts, settleLineage } from './lineage.ts';
import type { MemberNode } from './member-proposer.ts';

export interface PrepareParts extends LineageParts {
  readonly node: MemberNode;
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
const LOOK_MS = 250;
const SLOW_RETRY_MS = 1000;
/** The version and the settings each take a few entries. */
const SETTINGS_WAIT_MS = 5000;

/** Resolves with false if `signal` has aborted or the node has ended before. */
export async function prepare(parts: PrepareParts): Promise<boolean> {
  const { clock, engine, failed, logger, node, signal } = parts;
  const isOver = () => signal.aborted || !node.status().running;
  for (let warned = ''; !isOver();) {
    try {
      await node.read({ type: 'machine-versions' }, { signal, timeoutMs: ATTEMPT_MS });
      await awaitLeastVersion(parts);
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

/** Rejects with ERR_VERSION_UNSUPPORTED while a member with an older release runs. */
async function awaitLeastVersion({ clock, node, signal }: PrepareParts): Promise<void> {
  const { floor } = node.owner;
  const untilMs = clock.now() + SETTINGS_WAIT_MS;
  while (!floor.isReached) {
    const refusal = floor.refusal();
    if (refusal !== undefined) throw refusal;
    const { applied, machineVersion } = node.status();
    if (clock.now() >= untilMs) {
      // A leader of 0.8.0 waits for a member that is down. A new cluster is still at version 1.
      const step = '. If that lasts, stop all members, and start the new release on each';
      const message = `the keys are still at version ${machineVersion}`;
      const details = { outcome: 'not-applied', retryable: true } as const;
      throw new CoxswainError(
        'ERR_TIMEOUT',
        machineVersion > 1 ? message + step : message,
        details,
      );
    }
    await node.waitFor({ applied: applied + 1 }, { signal, timeoutMs: LOOK_MS }).catch(unlessLate);
  }
}

/**
 * Until the settings of a cluster are in the log, a write is applied with each member's own. So a
 * member that is later started with another `site` would replay that write differently.
 */
async function awaitSettings({ clock, keys, node, signal }: PrepareParts): Promise<void> {
  const untilMs = clock.now() + SETTINGS_WAIT_MS;
  for (;;) {
    const { applied, machineVersion } = node.status();
    const wanted = keys.ownCommand({ machineVersion, members: 2 });
    const areComing = wanted?.type === 'configure' && wanted.adopts === 0;
    const timeoutMs = Math.ceil(untilMs - clock.now());
    if (!areComing || timeoutMs < 1) return;
    await node.waitFor({ applied: applied + 1 }, { signal, timeoutMs }).catch(unlessLate);
  }
}

function unlessLate(error: CoxswainError): void {
  if (error.code !== 'ERR_TIMEOUT') throw error;
}
