// Records a step as the leader does, which runs its function again if the recorder asks for that.
import { type PendingState, RunAgain } from '../../../src/machines/recorder/index.ts';

export function recordStep(pending: PendingState, run, check?, mode?) {
  try {
    return pending.record(run, () => 2 ** 20, check, mode);
  } catch (error) {
    if (error instanceof RunAgain) return recordStep(pending, run, check, error.mode);
    throw error;
  }
}
