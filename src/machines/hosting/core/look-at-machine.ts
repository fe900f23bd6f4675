// Reads the state of a defined machine without one of its queries, as scans and operators do.
import type { Clock } from '../../../contracts/index.ts';
import { wasClosed } from '../../../lib/error-helpers.ts';
import { DESCRIBE } from '../../index.ts';
import { CustomProposer } from '../calls/custom-proposer.ts';
import type { ClusterMachine } from './cluster-machine.ts';
import type { ClusterProposer } from './commands.ts';
import type { SupervisedMachine } from './supervised-machine.ts';

export interface LookDeps {
  readonly machine: ClusterMachine;
  readonly proposer: ClusterProposer;
  /** The last entry that this member has applied. */
  readonly applied: () => number;
  readonly clock: Clock;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
}

/**
 * Runs `look` on a state that is trusted, and has all that was confirmed before this call. Commands
 * wait until it has ended.
 */
export async function lookAtMachine<T>(
  { clock, machine, proposer, signal }: LookDeps,
  name: string,
  timeoutMs: number,
  look: (supervised: SupervisedMachine) => T | Promise<T>,
): Promise<T> {
  const dueMs = clock.now() + timeoutMs;
  const reader = new CustomProposer(name, proposer, clock);
  for (;;) {
    const supervised = machine.find(name);
    const leftMs = Math.max(1, Math.ceil(dueMs - clock.now()));
    await reader.read(DESCRIBE, { consistency: 'linearizable', timeoutMs: leftMs });
    // A snapshot has replaced the instance, and may not be loaded yet.
    if (supervised === undefined || supervised !== machine.find(name)) continue;
    return supervised.betweenSteps(() => {
      if (signal.aborted) throw wasClosed('the member');
      if (!supervised.may.answer) throw supervised.distrust();
      return look(supervised);
    });
  }
}
