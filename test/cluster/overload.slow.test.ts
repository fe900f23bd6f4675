// Bursts of calls at one member. A slow function moves the member's clock instead of taking time.
import { defineMachine, systemClock } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { awaitDescriptor } from '../../src/disk/await-descriptor.ts';
import { DEFERRED, QUERY } from '../../src/http/protocol/index.ts';
import { ask, sendCalls } from '../support/http/served.ts';
import { served, totalWith } from '../support/open-cluster/hand-written.ts';
import { open } from '../support/open-cluster/members.ts';

const times = (length, item) => Array.from({ length }, (_, at) => item(at));

async function shopWith(realMs = 0, others = {}) {
  const seen = { runs: 0, blockedMs: 0 };
  const work = () => {
    seen.blockedMs += 50;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, realMs);
    return ++seen.runs;
  };
  const shop = defineMachine({
    state: () => ({}),
    commands: { audit: work, take: (_, lists) => lists.length },
    queries: {
      sum: work,
      count: (_, lists) => lists.length,
      list: () => work() && 'x'.repeat(1e6),
    },
  });
  const clock = {
    ...systemClock,
    now: () => systemClock.now() + seen.blockedMs,
    wallMs: () => systemClock.wallMs() + seen.blockedMs,
  };
  const { member, url } = await served({ shop, ...others }, { clock });
  return { machines: { shop }, member, seen, shop: member.machines.shop, url };
}

const queriesOf = (count, name) =>
  times(count, () => [QUERY, 0, [{ type: 'machine', machine: 'shop', call: [name, 0, 0] }]]);

test.each(['linearizable', 'lease', 'local'])(
  'a burst of slow queries that are %s lets the event loop turn, and a key be read and written',
  async (consistency) => {
    const { member, seen, shop } = await shopWith();
    const burst = Promise.all(times(100, () => shop.sum(undefined, { consistency })));
    await member.keys('flags').get('beta');
    expect(seen.runs).toBeLessThan(15);
    expect(new Set(await burst).size).toBe(100);
  },
);

test('a query whose caller has given up never runs', async () => {
  const { seen, shop } = await shopWith();
  const giveUp = new AbortController();
  const burst = times(100, () => shop.sum(undefined, { signal: giveUp.signal }));
  await burst[0].then(() => giveUp.abort());
  await Promise.allSettled(burst);
  expect(await shop.sum()).toBe(2);
  expect(seen.runs).toBe(2);
});

test('queries that have waited for a busy machine take turns, unless given up', async () => {
  let finish: (sum: number) => void;
  const apply = vi.fn(() => new Promise((resolve) => (finish = resolve)));
  const { member, seen, shop } = await shopWith(0, { total: totalWith({ apply }) });
  await shop.count([]);
  const applied = member.machines.total.propose(1);
  await expect.poll(() => apply.mock.calls.length).toBe(1);
  const giveUp = new AbortController();
  const ask = (signal) => shop.sum(undefined, { consistency: 'local', signal });
  const unwanted = Promise.allSettled(times(20, () => ask(giveUp.signal)));
  const burst = Promise.all(times(100, () => ask(undefined)));
  const key = member.keys('flags').get('beta', { consistency: 'local' });
  await expect.poll(() => member.node.relay.hasReadBacklog()).toBe(false);
  giveUp.abort();
  finish(1);
  await key;
  expect(seen.runs).toBeLessThan(15);
  await Promise.all([applied, unwanted, burst]);
  expect(seen.runs).toBe(100);
});

test('a write of a key overtakes commands that wait for time', async () => {
  const { member, seen, shop, url } = await shopWith();
  await shop.audit();
  const call = { type: 'machine', machine: 'shop', call: ['audit', 1, undefined] };
  const burst = Promise.all(times(150, () => member.node.propose(call, { timeoutMs: 60_000 })));
  expect((await ask(url, 'PUT /v1/keys/flags/beta', { body: 'true' })).status).toBe(200);
  expect(seen.runs).toBeLessThan(151);
  await burst;
  expect(seen.runs).toBe(151);
});

test("a worker's batch is answered in parts, and the deferred queries have not run", async () => {
  const { seen, url } = await shopWith(20);
  const answered = async (calls) =>
    (await sendCalls(url, calls)).filter(([kind]) => kind !== DEFERRED).length;
  // The fifth list fills the response.
  const lists = await answered(queriesOf(20, 'list'));
  expect(lists).toBeLessThanOrEqual(5);
  const sums = await answered(queriesOf(150, 'sum'));
  expect(sums).toBeLessThan(150);
  expect(seen.runs).toBe(lists + sums);
  expect(seen.runs).toBeGreaterThan(0);
});

test('an input has the same limit as JSON and from a worker, and none in the process', async () => {
  const { machines, shop, url } = await shopWith();
  const worker = (await open({ urls: url, machines })).machines.shop;
  const [fits, tooMany] = [2 ** 18 - 1, 2 ** 18].map((length) => times(length, () => []));
  const post = (lists) => ask(url, 'POST /v1/machines/shop/count', { body: JSON.stringify(lists) });
  expect([(await post(fits)).status, (await post(tooMany)).status]).toEqual([200, 413]);
  for (const call of ['count', 'take']) {
    const refusal = { code: 'ERR_COMMAND_TOO_LARGE', outcome: 'not-applied' };
    await expect(worker[call](tooMany)).rejects.toMatchObject(refusal);
    expect([await worker[call](fits), await shop[call](tooMany)]).toEqual([2 ** 18 - 1, 2 ** 18]);
  }
});

test('a worker may pass as many numbers and fields as JSON has', async () => {
  const { machines, url } = await shopWith();
  const { count } = (await open({ urls: url, machines })).machines.shop;
  expect(await count(Array(300_000).fill(0))).toBe(300_000);
  const dictionary = (length) =>
    Object.fromEntries([['length', length], ...times(length - 1, (at) => [`k${at}`, 0])]);
  expect(await count(dictionary(2 ** 16))).toBe(2 ** 16);
  await expect(count(dictionary(2 ** 16 + 1))).rejects.toThrow(/65536 entries/);
});

test('exports that arrive together take turns', async () => {
  const { member, url } = await shopWith();
  await member.keys('flags').set('beta', true);
  for (const path of ['export/flags', 'machine-data/shop/export']) {
    const all = await Promise.all(times(12, () => ask(url, `GET /v1/${path}`)));
    expect(all.map(({ status }) => status)).toEqual(Array(12).fill(200));
  }
});

test('a namespace may have 1,400 bytes in the code and over HTTP', async () => {
  const { member, url } = await shopWith();
  const name = 'n'.repeat(1400);
  await member.keys(name).set('beta', true);
  expect((await ask(url, `GET /v1/keys/${name}/beta`)).text).toBe('true');
  expect(() => member.keys(`${name}n`)).toThrow(/1400 bytes/);
});

test('a metric that cannot be read is left out, and another error gives 500', async () => {
  const { url } = await shopWith();
  const fail = () => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  };
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(process.memoryUsage, 'rss').mockImplementation(fail);
  const { status, text } = await ask(url, 'GET /metrics');
  expect([status, /heap_used/.test(text), /resident|NaN/.test(text)]).toEqual([200, true, false]);
  vi.spyOn(process, 'cpuUsage').mockImplementation(fail);
  expect((await ask(url, 'GET /metrics')).status).toBe(500);
});

test('a file is opened again after a shortage of descriptors, and only then', async () => {
  const codes = ['EMFILE', 'ENFILE', undefined, 'EIO'];
  const opening = async () => {
    const code = codes.shift();
    if (code !== undefined) throw Object.assign(new Error(code), { code });
    return 'file';
  };
  expect(await awaitDescriptor('spare', opening)).toBe('file');
  await expect(awaitDescriptor('spare', opening)).rejects.toThrow('EIO');
});

test.each([
  [
    'a worker',
    ({ machines, url }) => open({ urls: url, machines }).then((w) => w.machines.shop.sum),
  ],
  [
    'a worker of 0.8.0',
    async ({ url }) =>
      () =>
        askUntilAnswered(url),
  ],
])('the query of %s keeps its place among other callers of that query', async (_, connect) => {
  const setup = await shopWith(40);
  const { seen, shop } = setup;
  const sum = await connect(setup);
  let isOver = false;
  const others = times(15, async () => {
    while (!isOver && seen.runs < 90) await shop.sum();
  });
  const place = await sum();
  isOver = true;
  await Promise.all(others);
  expect(place).toBeLessThan(60);
});

async function askUntilAnswered(url) {
  for (;;) {
    const [[kind, reply]] = await sendCalls(url, queriesOf(1, 'sum'));
    if (kind !== DEFERRED) return reply[1];
  }
}

test("a worker's bytes for a hand-written machine are not taken for objects", async () => {
  const length = (bytes) => bytes.length;
  const machines = { files: totalWith({ input: z.any(), apply: length, query: length }) };
  const { url } = await served(machines);
  const { files } = (await open({ urls: url, machines })).machines;
  const bytes = new Uint8Array(400_000).fill(65);
  expect([(await files.propose(bytes)).result, await files.read(bytes)]).toEqual([4e5, 4e5]);
});
