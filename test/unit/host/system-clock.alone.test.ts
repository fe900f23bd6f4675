// Node.js runs a timer of 2^31 ms or more after 1 ms.
import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../src/host/index.ts';

test('a timer beyond the limit of setTimeout fires at its time, and can be cancelled late', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const fired: string[] = [];
  systemClock.after(2 ** 32, () => fired.push('kept'));
  const cancel = systemClock.after(2 ** 32, () => fired.push('cancelled'));
  vi.advanceTimersByTime(2 ** 32 - 1);
  cancel();
  expect(fired).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(fired).toEqual(['kept']);
});
