// Runs the additions that are due, as the steps of one change set.
import { NoRoom, type StepRecorder } from '../transactions/step-recorder.ts';
import { ADDITION, type Additions } from './additions.ts';

/** Those for which the entry has no room stay due. `finish` is that of each step. */
export function recordAdditions(
  additions: Additions,
  steps: StepRecorder,
  finish: () => void,
): void {
  try {
    for (const addition of additions.due()) {
      const { run, title } = addition;
      const outcome = steps.run({
        kind: 'command',
        name: ADDITION,
        run,
        input: title,
        wrapped: title,
        finish,
      });
      if (!outcome.isFailed) continue;
      steps.dropFailed();
      additions.failed(addition, outcome.error);
    }
  } catch (error) {
    if (!(error instanceof NoRoom)) throw error;
  }
}
