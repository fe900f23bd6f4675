// Control characters in ids and keys reach no message raw.
import { CoxswainError } from 'coxswain';
import { AlertManager } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { guardLogger, HostMistakes, silentLogger } from '../../../src/host/index.ts';

const RAW = 'a\r\n\t\u0000\u001b[2J\u007f\u009b\u2028\u202eé😀';
const SHOWN = String.raw`a\r\n\t\u0000\u001b[2J\u007f\u009b\u2028\u202eé😀`;

test('an error shows control characters as escapes, also when it quotes another error', () => {
  const inner = new CoxswainError('ERR_CONDITION', RAW);
  const outer = new CoxswainError('ERR_TIMEOUT', `late: ${inner.message}`);
  expect(outer.stack?.split('\n')[0]).toContain(`late: ${SHOWN}`);
});

test('a logger gets a safe message, and the fields as they are', () => {
  const warn = vi.fn();
  guardLogger({ ...silentLogger, warn }).warn({ peer: RAW }, `lost ${RAW}`);
  expect(warn.mock.calls).toEqual([[{ peer: RAW }, `lost ${SHOWN}`]]);
});

test('a process warning keeps the lines of its stack, and no other control character', () => {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  new HostMistakes(silentLogger).tell('ignored', new Error(RAW), { key: RAW });
  const [first, second] = String(emit.mock.calls[0]?.[0]).split('\n');
  emit.mockRestore();
  expect(first).toBe(`ignored: ${SHOWN}; this is said only once. Error: ${SHOWN}`);
  expect(second).toMatch(/^ +at /);
});

test('an alert names its member with escapes', async () => {
  const rule = { name: 'up', metric: 'm', when: '>', threshold: 0, severity: 'info', advice: '.' };
  const sources = [{ read: () => [['m', 1, RAW]] }];
  await using alerts = new AlertManager({ rules: [rule], sources, clock: new ManualClock() });
  alerts.check();
  expect(alerts.active().map(({ of }) => of)).toEqual([SHOWN]);
});
