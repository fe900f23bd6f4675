import { CoxswainError } from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { expect, test, vi } from 'vitest';
import { LeaseWorld } from '../../../support/services/lease-world.ts';

const HOUR = 3_600_000;
const report = { namespace: 'n', key: 'report', content: Buffer.from('"done"') };

test('five replicas whose clocks differ by an hour run one occurrence once', async () => {
  const world = await LeaseWorld.create();
  const { clock } = world;
  const work = vi.fn(async () => [report]);
  const runs: Promise<{ ran: boolean }>[] = [];
  for (let replica = 0; replica < 5; replica++) {
    runs.push(world.process().locks.once('invoices 2026-12-18', work));
    // Two of them start together.
    await clock.advance(replica === 0 ? 0 : HOUR / 4);
  }
  expect((await Promise.all(runs)).filter(({ ran }) => ran)).toHaveLength(1);
  expect(work).toHaveBeenCalledOnce();
  const { proposer } = world.process();
  const kv = new KvClient<string>({ proposer, namespace: 'n' });
  expect((await kv.get('report'))?.content).toBe('done');
});

test('a job that fails is done by the next process, and writes nothing', async () => {
  const world = await LeaseWorld.create();
  const [one, other] = [world.process(), world.process()];
  const work = vi.fn(async () => undefined).mockRejectedValueOnce(new Error('no disk'));
  const first = one.locks.once('job', work).catch((error: Error) => error.message);
  const second = other.locks.once('job', work);
  expect([await first, await second]).toEqual(['no disk', { ran: true }]);
});

test('a job is not recorded by a process that has lost its lock', async () => {
  const world = await LeaseWorld.create();
  const { clock } = world;
  const [one, other] = [world.process(), world.process()];
  const first = one.locks
    .once('job', async () => {
      one.clock.block();
      await new Promise<void>((resolve) => void clock.after(20_000, resolve));
      return [report];
    })
    .catch((error: unknown) => error);
  await clock.settle();
  const second = other.locks.once('job', async () => undefined);
  await clock.advance(20_000);
  expect(await second).toEqual({ ran: true });
  expect(await first).toMatchObject({ code: 'ERR_LEASE_LOST' });
  expect(world.machine.list()).toEqual([]);
});

test('a job is recorded once although the response was lost', async () => {
  const world = await LeaseWorld.create();
  const one = world.process();
  const { propose } = one.proposer;
  let lost = 0;
  Object.assign(one.proposer, {
    propose: async (...command: Parameters<typeof propose>) => {
      const answer = await propose(...command);
      if (command[0].type === 'write' && lost++ === 0) throw new Error('the connection was closed');
      return answer;
    },
  });
  const call = one.locks.once('job', async () => [report]);
  await world.clock.advance(100);
  expect(await call).toEqual({ ran: true });
  expect(world.machine.list()).toEqual(['report="done"@1']);
});

test('a job is forgotten after keepMs', async () => {
  const world = await LeaseWorld.create();
  const { locks } = world.process();
  const once = async () => (await locks.once('job', async () => undefined, { keepMs: HOUR })).ran;
  expect([await once(), await once()]).toEqual([true, false]);
  await world.clock.advance(HOUR);
  world.tick();
  expect(await once()).toBe(true);
});

test.each([
  ['without keepMs', {}],
  ['with keepMs, and then found by a call without it,', { keepMs: HOUR }],
])('a job that is done %s is remembered for ever', async (_, first) => {
  const world = await LeaseWorld.create();
  const { locks, proposer } = world.process();
  const once = async (options = {}) => (await locks.once('job', () => undefined, options)).ran;
  const record = () => new KvClient({ proposer, namespace: '.jobs' }).get('job');
  expect([await once(first), await once()]).toEqual([true, false]);
  const { revision } = await record();
  await world.clock.advance(400 * 24 * HOUR);
  world.tick();
  expect([await once({ keepMs: 1 }), await once()]).toEqual([false, false]);
  expect(await record()).toMatchObject({ revision });
});

test('a caller that may not write learns that a job with an expiring record is done', async () => {
  const world = await LeaseWorld.create();
  await world.process().locks.once('job', () => undefined, { keepMs: HOUR });
  const { locks, proposer, warnings } = world.process();
  const propose = () => Promise.reject(new CoxswainError('ERR_ACCESS_DENIED', 'only reads'));
  Object.assign(proposer, { propose });
  expect(await locks.once('job', () => undefined)).toEqual({ ran: false });
  expect(warnings).toEqual([expect.stringContaining('may still expire')]);
});

const cyclic: unknown[] = [];
cyclic.push(cyclic);
function* endless() {
  for (;;) yield 1;
}

test.each([
  ['an object', { messageId: 'a1' }],
  ['a number', 7],
  ['a string', 'sent'],
  ['null', null],
  ['false', false],
  ['bytes', Buffer.from('bytes')],
  ['rows', [{ id: 1, key: 'k', content: 'text' }, null, 3n]],
  ['rows and fields', [[{ id: 1 }], [{ name: 'id' }]]],
  ['a map', new Map([['key', 1]])],
  ['a list that contains itself', cyclic],
  ['an endless iterator', endless()],
  ['a version that was read', { ...report, stamp: {}, deleted: false }],
  ['a name', { namespace: 'n', key: 'k' }],
  ['versions that were read', [{ ...report, content: 'text', stamp: {}, deleted: false }]],
])('a job that returns %s is recorded, and writes nothing', async (_, result) => {
  const world = await LeaseWorld.create();
  const work = vi.fn(() => result);
  const runs = [1, 2].map(() => world.process().locks.once('job', work));
  expect(await Promise.all(runs)).toEqual([{ ran: true }, { ran: false }]);
  expect([work.mock.calls.length, world.machine.list()]).toEqual([1, []]);
});

const many = Array.from({ length: 1024 }, (_, at) => ({ ...report, key: `key ${at}` }));

test.each([
  ['a misspelt field', [report, { namespace: 'n', key: 'b', value: 1 }], /no field 'value'/],
  ['no namespace', [{ key: 'b', content: report.content }], /a namespace is/],
  ['a hole', [report, undefined], /writes\[1\]/],
  ['a key twice', [report, report], /each key once/],
  ['no room for the record', many, /1024 writes/],
  ['a missing key to delete', [report, { namespace: 'n', key: 'b', delete: true }], /not exist/],
  ['a lease that has ended', [{ ...report, lease: 999 }], /lease 999 has ended/],
])('a job whose writes have %s has failed, and runs again', async (_, writes, why) => {
  const world = await LeaseWorld.create();
  const first = world.process().locks.once('job', () => writes);
  await expect(first).rejects.toThrow(/'job' has failed, because its writes were refused/);
  await expect(first).rejects.toThrow(why);
  await expect(first).rejects.toMatchObject({ outcome: 'not-applied' });
  expect(world.machine.list()).toEqual([]);
  expect(await world.process().locks.once('job', () => [report])).toEqual({ ran: true });
});

test('a job whose iterator throws has failed', async () => {
  const { locks } = (await LeaseWorld.create()).process();
  function* work() {
    yield report;
    throw new Error('no paper');
  }
  await expect(locks.once('job', work)).rejects.toThrow('no paper');
  expect(await locks.once('job', () => undefined)).toEqual({ ran: true });
});

test.each([
  ['a single write', report],
  ['a Set', new Set([report])],
])('%s counts as a list of writes', async (_, result) => {
  const world = await LeaseWorld.create();
  await world.process().locks.once('job', () => result);
  expect(world.machine.list()).toEqual(['report="done"@1']);
});

test.each([
  ['a file', { key: 'report.pdf', content: report.content }],
  ['a row', { ...report, content: 'text' }],
])('a job that returns %s has succeeded, and writes nothing', async (_, result) => {
  const world = await LeaseWorld.create();
  const { locks } = world.process();
  expect(await locks.once('job', () => result)).toEqual({ ran: true });
  expect(await locks.once('job', () => result)).toEqual({ ran: false });
  expect(world.machine.list()).toEqual([]);
});

test('records of jobs take no leases from locks', async () => {
  const world = new LeaseWorld(await KvMachine.create({ maxLeases: 3 }));
  const { locks } = world.process();
  for (let job = 0; job < 10; job++) await locks.once(`${job}`, () => undefined, { keepMs: HOUR });
  expect(await locks.run('other', () => 'ran')).toBe('ran');
});
