// A server emits no event when it is closed, so its long requests look for that with a timer.
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connections } from '../../../src/http/common/connections.ts';

test('held requests share one timer, and each ends within a second of the close', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [connections, server, ended] = [new Connections(), { listening: true }, vi.fn()];
  const hold = () => connections.whenClosing({ socket: { server } }, ended);
  const [cancel] = Array.from({ length: 1000 }, hold);
  vi.advanceTimersByTime(5000);
  expect(vi.getTimerCount()).toBe(1);
  cancel();
  server.listening = false;
  hold();
  vi.advanceTimersByTime(1000);
  expect(ended).toHaveBeenCalledTimes(1000);
  vi.advanceTimersByTime(1000);
  expect(ended).toHaveBeenCalledTimes(1000);
  expect(vi.getTimerCount()).toBe(0);
});
