// Gives a new version of a transactional machine its state: what was logged, and the tables that it
// keeps from the version before.
import type { ApplyContext } from '../../../contracts/index.ts';
import { nextTurn } from '../../../host/index.ts';
import { moveTables } from '../../index.ts';
import type { CaptureDeps } from '../state/capture-state.ts';
import { sizeOf } from '../state/machine-quota.ts';
import { IndexBuilds } from './index-builds.ts';
import type { SupervisedMachine } from './supervised-machine.ts';
import type { VersionStage } from './version-stages.ts';

/** Call it between the steps of `next`. Rejects with the reason to suspend that machine. */
export async function takeOver(
  next: SupervisedMachine,
  earlier: SupervisedMachine | undefined,
  { bytes, entry, loading, outline }: VersionStage,
  deps: CaptureDeps,
): Promise<void> {
  const { kept = [] } = outline ?? {};
  const giver = kept.length > 0 ? earlier : undefined;
  next.meter.firstSize = sizeOf(undefined);
  next.meter.rowBytes = bytes;
  // What is known against the earlier state also holds for its tables.
  if (giver?.may.answer === false) next.note({ type: 'lost' });
  const failure = await loading;
  if (failure !== undefined) throw failure.cause;
  if (giver === undefined) return;
  // A repair may still be replacing the earlier state.
  await giver.betweenSteps(() => undefined);
  if (giver.fault !== undefined) throw giver.fault;
  next.note({ type: giver.may.answer ? 'won' : 'lost' });
  next.meter.inherit(giver.meter, giver.measured && sizeOf(giver.measured));
  await withBuilds(next, entry, deps, () =>
    moveTables(giver.machine.state, next.machine.state, kept),
  );
}

async function withBuilds(
  supervised: SupervisedMachine,
  { machineVersion: keysVersion }: ApplyContext,
  { clock, progressed }: CaptureDeps,
  step: () => void,
): Promise<void> {
  const builds = new IndexBuilds(supervised.scopeAt(keysVersion).warn);
  builds.run(keysVersion, step, undefined);
  const [failure] = await builds.finish(() => {
    progressed();
    return nextTurn(clock);
  });
  if (failure !== undefined) throw failure.error;
}
