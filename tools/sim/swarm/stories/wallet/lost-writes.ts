// The mistakes for which the wallet must refuse a step that is otherwise complete.
import type { GivenContext } from 'coxswain';
import { keyOfStep, PARTS, type Step, type WalletState } from './wallet-state.ts';

type Mistake = (state: WalletState, key: string, context: GivenContext) => unknown;

/** Matches the error for each mistake. */
export const LOST_WRITE: RegExp =
  /(returned an object|changed after update|created a promise|caught that error)/;

const MISTAKES: readonly Mistake[] = [
  ({ steps }, key) => steps.update(key, () => ({ isLost: true })),
  ({ steps }, key) => {
    const kept: object[] = [];
    steps.update(key, (row) => void kept.push(row));
    for (const row of kept) Object.assign(row, { isLost: true });
  },
  async ({ steps }, key) => steps.delete(await Promise.resolve(key)),
  (_state, _key, context) => {
    try {
      return context.enqueue('mail', Symbol());
    } catch (error) {
      return error;
    }
  },
];

export function loseWrite(state: WalletState, correct: Step, context: GivenContext): Step {
  const step = { ...correct, flaw: 'loses a write' };
  for (const part of PARTS) part(state, step);
  MISTAKES[step.cents % MISTAKES.length]?.(state, keyOfStep(step), context);
  return step;
}
