// Two clocks: leases go by the time of the log, dates and stamps by the time of day.

import { resolvers } from 'coxswain/conflicts';
import type { Version } from 'coxswain/versions';
import { hybridTimeMs } from 'coxswain/versions';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const DAY = 86_400_000;
const content = Buffer.from('x');

async function withLease(ttlMs: number): Promise<readonly [TestMachine, number]> {
  const machine = await TestMachine.create({ site: 'us@1' });
  const granted = machine.apply({ type: 'grant', ttlMs });
  const lease = (granted.ok && granted.lease) || 0;
  machine.write([{ key: 'a', content, lease }]);
  return [machine, lease];
}

function latest({ machine }: TestMachine, key = 'a'): Version {
  const [version] = machine.query({ type: 'history', namespace: 'n', key, limit: 1 }).versions;
  if (version === undefined) throw new Error(`${key} was never written`);
  return version;
}

function receive(at: TestMachine, version: Version) {
  const { key, namespace } = version;
  const query = { type: 'history', namespace, key, limit: 1 } as const;
  const seen = at.machine.query(query).versions[0]?.revision ?? 0;
  return at.write([{ key, received: { version, take: 'source', seen } }]);
}

test('a lease has its whole time again under each new leader', async () => {
  const [machine] = await withLease(100);
  const copy = await machine.copy();
  for (const each of [machine, copy]) {
    each.timeMs += 5000;
    each.term++;
    each.tick();
    expect(each.list()).toEqual(['a=x@1']);
    expect(each.machine.nextDeadlineMs()).toBe(each.timeMs + 100);
    each.timeMs += 100;
    each.tick();
    expect(each.list()).toEqual([]);
  }
  expect(copy.machine.digest()).toBe(machine.machine.digest());
});

test('a member that starts from a snapshot of this term does not renew leases again', async () => {
  const [machine] = await withLease(100);
  machine.term = 7;
  machine.set('b', '');
  const copy = await machine.copy();
  for (const each of [machine, copy]) {
    each.timeMs += 100;
    each.tick();
    expect(each.list()).toEqual(['b=@1']);
  }
});

test('machine version 1 ends leases by their time, whoever leads', async () => {
  const machine = await TestMachine.create();
  machine.machineVersion = 1;
  machine.apply({ type: 'grant', ttlMs: 100 });
  machine.write([{ key: 'a', content, lease: 1 }]);
  machine.timeMs += 100;
  machine.term++;
  machine.tick();
  expect(machine.list()).toEqual([]);
});

test('setting the clock does not end a lease', async () => {
  const [machine] = await withLease(100);
  machine.wallMs = machine.timeMs + DAY;
  machine.timeMs += 50;
  machine.tick();
  expect(machine.list()).toEqual(['a=x@1']);
});

test('after a clock was a month ahead, new writes have the right date', async () => {
  const phone = await TestMachine.create({ site: 'phone@1' });
  const laptop = await TestMachine.create({ site: 'laptop@1' });
  phone.wallMs = phone.timeMs + 30 * DAY;
  phone.set('a', 'that day');
  expect(receive(laptop, latest(phone))).toMatchObject({ ok: true });
  laptop.set('c', 'another key');
  expect(hybridTimeMs(latest(laptop, 'c').stamp.hlc)).toBe(laptop.timeMs);
  phone.wallMs = undefined;
  phone.set('b', 'today');
  phone.set('a', 'today');
  for (const key of ['a', 'b']) {
    expect(latest(phone, key).createdAt).toBe(phone.timeMs);
    expect(receive(laptop, latest(phone, key))).toMatchObject({ ok: true });
  }
});

test('setting a clock back a little makes no version older than the one before', async () => {
  const phone = await TestMachine.create({ site: 'phone@1' });
  phone.wallMs = phone.timeMs + 30_000;
  phone.set('a', 'first');
  const first = latest(phone);
  phone.wallMs = undefined;
  phone.set('a', 'second');
  const second = latest(phone);
  expect(second.createdAt).toBe(phone.timeMs);
  // Another site may have the first one: whoever asks for the later one is given the second.
  const conflict = { id: '', type: 'versionConflict', namespace: 'n', key: 'a' } as const;
  const sides = { source: second, target: first };
  const { type } = resolvers.lastWriterWins().resolve({ ...conflict, ...sides });
  expect(type).toBe('source');
});

test('maxClockAheadMs decides how far ahead the clock of another site may be', async () => {
  const phone = await TestMachine.create({ site: 'phone@1' });
  const laptop = await TestMachine.create({ site: 'laptop@1', maxClockAheadMs: 31 * DAY });
  phone.wallMs = phone.timeMs + 30 * DAY;
  phone.set('a', 'that day');
  expect(receive(laptop, latest(phone))).toMatchObject({ ok: true });
});
