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

test.each([4, 6, 7])('a job is forgotten after keepMs in machine version %i', async (version) => {
  const world = await LeaseWorld.create();
  world.machine.machineVersion = version;
  const { locks } = world.process();
  const once = async () => (await locks.once('job', async () => undefined, { keepMs: HOUR })).ran;
  expect([await once(), await once()]).toEqual([true, false]);
  await world.clock.advance(HOUR);
  world.tick();
  expect(await once()).toBe(true);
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
])('a job whose writes have %s is recorded without them, and says so', async (_, writes, why) => {
  const world = await LeaseWorld.create();
  const work = vi.fn(async () => writes);
  const [first, second] = [1, 2].map(() => world.process().locks.once('job', work));
  await expect(first).rejects.toThrow(/'job' was done and is recorded, but the writes/);
  await expect(first).rejects.toThrow(why);
  expect([await second, world.machine.list()]).toEqual([{ ran: false }, []]);
});

test('a job that returns one bare write gets a warning, and a Set counts as a list', async () => {
  const world = await LeaseWorld.create();
  const { locks, warnings } = world.process();
  await locks.once('first', async () => report);
  expect([warnings, world.machine.list()]).toEqual([
    [expect.stringMatching(/instead of a list/)],
    [],
  ]);
  await locks.once('second', async () => new Set([report]));
  expect(world.machine.list()).toEqual(['report="done"@1']);
});

test.each([6, 7])('records of jobs never block locks in machine version %i', async (version) => {
  const world = new LeaseWorld(await KvMachine.create({ maxLeases: 3 }));
  world.machine.machineVersion = version;
  const { locks, proposer, warnings } = world.process();
  for (let job = 0; job < 10; job++) await locks.once(`job ${job}`, () => undefined);
  expect(await locks.run('other', () => 'ran')).toBe('ran');
  const keys: string[] = [];
  for await (const { key } of new KvClient({ proposer, namespace: '.jobs' }).list()) keys.push(key);
  expect(keys).toHaveLength(10);
  // Without a lease, an earlier version cannot make a record expire.
  expect(warnings).toHaveLength(version === 6 ? 8 : 0);
});
