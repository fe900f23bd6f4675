// Runs the additions that are due, as the steps of one change set.

import type { Addition } from '../releases/additions/addition.ts';
import type { Additions } from '../releases/additions/additions.ts';
import { NoRoom, type StepRecorder } from './step-recorder.ts';

/**
 * Those for which the entry has no room stay due. `finish` is that of each step. Returns the
 * declarations that the change set has to carry.
 */
export function recordAdditions(
  additions: Additions,
  steps: StepRecorder,
  finish: () => void,
): string | undefined {
  const { indexes } = additions;
  const due = additions.due();
  const added: string[] = [];
  const record = ({ failed, name, run, title }: Addition): void => {
    const step = { kind: 'command', name, run, input: title, wrapped: title, finish } as const;
    const outcome = steps.run(step, { keepsNaN: true });
    if (!outcome.isFailed) return void added.push(title);
    steps.dropFailed();
    const smaller = failed(outcome.error);
    if (smaller !== undefined) record(smaller);
  };
  steps.reserve(indexes.declarationsAfter(due.map(({ title }) => title)));
  indexes.isAdding = true;
  try {
    due.forEach(record);
  } catch (error) {
    if (!(error instanceof NoRoom)) throw error;
  } finally {
    indexes.isAdding = false;
  }
  return indexes.declarationsAfter(added);
}
