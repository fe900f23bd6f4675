// Machine version 7: leases over elections, keys that expire without a lease, and evictions.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const [MINUTE, HOUR] = [60_000, 3_600_000];
const content = Buffer.from('x');

function grant(machine: TestMachine, ttlMs: number): number {
  const granted = machine.apply({ type: 'grant', ttlMs });
  return (granted.ok && granted.lease) || 0;
}

/** Time passes under a leader, which logs the ticks that the machine asks for. */
function pass(machine: TestMachine, ms: number): void {
  const endMs = machine.timeMs + ms;
  for (;;) {
    const dueMs = machine.machine.nextDeadlineMs() ?? Infinity;
    machine.timeMs = Math.max(machine.timeMs, Math.min(dueMs, endMs));
    if (dueMs > endMs) return;
    machine.tick();
  }
}

function elect(machine: TestMachine, outageMs: number): void {
  machine.timeMs += outageMs;
  machine.term++;
  machine.tick();
}

const has = ({ machine }: TestMachine, lease: number) =>
  machine.query({ type: 'lease', lease }).lease !== undefined;

test('a new leader extends a lease by the outage, and not by the time it was idle', async () => {
  const original = await TestMachine.create();
  const lease = grant(original, HOUR);
  pass(original, 40 * MINUTE);
  const copy = await original.copy();
  for (const machine of [original, copy]) {
    elect(machine, 5 * MINUTE);
    pass(machine, 20 * MINUTE - 1);
    expect(has(machine, lease)).toBe(true);
    pass(machine, 1);
    expect(has(machine, lease)).toBe(false);
  }
  expect(copy.machine.digest()).toBe(original.machine.digest());
});

test('a new leader leaves a lease a minute, or its whole time if that is less', async () => {
  const machine = await TestMachine.create();
  const long = grant(machine, HOUR);
  pass(machine, HOUR - 10_000);
  const short = grant(machine, 12_000);
  pass(machine, 9000);
  elect(machine, 0);
  const seen = [11_999, 1, 47_999, 1].map((ms) => {
    pass(machine, ms);
    return [has(machine, short), has(machine, long)].join();
  });
  expect(seen).toEqual(['true,true', 'false,true', 'false,true', 'false,false']);
});

test('a lease ends although leaders change more often than its time', async () => {
  const machine = await TestMachine.create();
  const lease = grant(machine, HOUR);
  for (let elections = 0; elections < 7; elections++) {
    pass(machine, 9 * MINUTE + 5000);
    elect(machine, 2000);
  }
  pass(machine, MINUTE);
  expect(has(machine, lease)).toBe(false);
});

test('no lease ends before its time has passed under leaders, however log time jumps', async () => {
  const step = fc.record({ ledMs: fc.nat(MINUTE), jumpMs: fc.nat(HOUR) });
  const property = fc.property(fc.array(step), async (steps) => {
    const machine = await TestMachine.create();
    let leftMs = 3 * MINUTE;
    const lease = grant(machine, leftMs);
    for (const { jumpMs, ledMs } of steps) {
      if (ledMs >= leftMs) break;
      leftMs -= ledMs;
      pass(machine, ledMs);
      elect(machine, jumpMs);
    }
    pass(machine, leftMs - 1);
    expect(has(machine, lease)).toBe(true);
  });
  await fc.assert(property, { numRuns: 100 });
});

test('machine version 6 gives a lease its whole time again, and so does the upgrade', async () => {
  const machine = await TestMachine.create();
  machine.machineVersion = 6;
  const lease = grant(machine, HOUR);
  expect(machine.machine.nextDeadlineMs()).toBe(machine.timeMs + HOUR);
  pass(machine, 40 * MINUTE);
  elect(machine, 1);
  expect(machine.machine.nextDeadlineMs()).toBe(machine.timeMs + HOUR);
  pass(machine, 40 * MINUTE);
  machine.machineVersion = 7;
  elect(machine, 1);
  pass(machine, HOUR - 1);
  expect(has(machine, lease)).toBe(true);
});

test('keys with keepMs expire without leases, whoever leads, also from a snapshot', async () => {
  const original = await TestMachine.create({ maxLeases: 1 });
  for (let batch = 0; batch < 5; batch++) {
    const keys = Array.from({ length: 1000 }, (_, at) => `job ${batch} ${at}`);
    original.write(keys.map((key) => ({ key, content, keepMs: HOUR })));
  }
  original.write([{ key: 'later', content, keepMs: 2 * HOUR }]);
  original.write([{ key: 'job 0 0', content }]);
  original.write([{ key: 'job 0 1', delete: true }]);
  const copy = await original.copy();
  expect(copy.machine.digest()).toBe(original.machine.digest());
  for (const machine of [original, copy]) {
    elect(machine, HOUR - 1);
    expect(machine.list()).toHaveLength(1000);
    pass(machine, 1);
    expect(machine.list()).toEqual(['job 0 0=x@2', 'later=x@1']);
    pass(machine, HOUR);
    expect(machine.list()).toEqual(['job 0 0=x@2']);
    expect(machine.machine.nextDeadlineMs()).toBeUndefined();
  }
  expect(copy.machine.digest()).toBe(original.machine.digest());
});

test('the digest covers when a key expires', async () => {
  const digests = [1, 2].map(async (keepMs) => {
    const machine = await TestMachine.create();
    machine.write([{ key: 'a', content, keepMs }]);
    return machine.machine.digest();
  });
  expect(new Set(await Promise.all(digests)).size).toBe(2);
});

test('machine version 6 refuses keepMs and evict as its release did', async () => {
  const machine = await TestMachine.create();
  machine.machineVersion = 6;
  const fields = 'content, contentType, delete, lease, received, rollbackTo, by, reason, labels';
  expect(machine.write([{ key: 'a', content, keepMs: 5 }])).toEqual({
    ok: false,
    reason: 'invalid',
    message: `n/a: a write has no field 'keepMs'; it has namespace, key, ${fields}`,
  });
  expect(machine.apply({ type: 'evict', lock: 'l' })).toMatchObject({
    message: 'there is no such type of command',
  });
});

test('an evicted holder cannot renew, and the next one waits out its lease', async () => {
  const original = await TestMachine.create();
  const acquire = { type: 'acquire', lock: 'l', wait: true } as const;
  const first = original.apply({ ...acquire, claim: 'first', ttlMs: 1000 });
  const { lease = 0, token = 0 } = first.ok ? first : {};
  original.apply({ ...acquire, claim: 'second', ttlMs: 5000 });
  const before = original.machine.digest();
  expect(original.apply({ type: 'evict', lock: 'l', token: 1 })).toMatchObject({ evicted: [] });
  expect(original.apply({ type: 'evict', lock: 'l' })).toMatchObject({ evicted: [token] });
  expect(original.machine.digest()).not.toBe(before);
  for (const machine of [original, await original.copy()]) {
    const holders = () => machine.machine.query({ type: 'lock', lock: 'l' }).lock?.holders;
    pass(machine, 999);
    const refused = { ok: false, reason: 'no-lease' };
    expect(machine.apply({ type: 'renew', lease })).toMatchObject(refused);
    expect(machine.apply({ ...acquire, claim: 'first', ttlMs: 1000 })).toMatchObject(refused);
    expect(machine.apply({ type: 'renew', leases: [lease] })).toMatchObject({ ended: [lease] });
    expect(holders()).toEqual([{ lease, token, isEvicted: true }]);
    pass(machine, 1);
    expect(holders()).toEqual([{ lease: lease + 2, token: expect.any(Number) }]);
  }
});
