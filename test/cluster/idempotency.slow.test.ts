// Calls with an idempotency key, from any process and across faults and releases.
import { defineMachine, partsOf } from 'coxswain';
import { purge } from 'coxswain/cluster';
import { dump } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { withKeysVersion } from '../support/cluster/earlier-keys.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { freeAddress, open, tempFolder } from '../support/open-cluster/members.ts';
import { mounted } from '../support/open-cluster/shared.ts';

const DAY_MS = 86_400_000;
const add = (till, input) => {
  till.runs++;
  if (till.isClosed) throw new Error('closed');
  return { run: till.runs, input };
};
const tillWith = (more = {}, commands = {}) =>
  defineMachine({
    state: () => ({ runs: 0, isClosed: false }),
    commands: {
      add,
      other: add,
      close: (till, isClosed) => Object.assign(till, { isClosed }).runs,
      ...commands,
    },
    queries: { runs: ({ runs }) => runs },
    ...more,
  });
const Till = tillWith();
const Echo = tillWith({}, { echo: (_, input) => input });
const key = (idempotencyKey) => ({ idempotencyKey });
const REUSED = { code: 'ERR_INVALID_INPUT', outcome: 'not-applied', retryable: false };

test('a repeat gets the first result after a failover, a restart and a migration', async () => {
  const { box, crash, deploy, member, run, said, startWith } = await releasing(Till);
  const input = { cents: 5n, at: new Date(7) };
  const repeat = async (id) =>
    expect(await run(box(id).add(input, key('k')))).toEqual({ run: 1, input });
  await repeat('w1');
  await crash('a');
  await repeat('b');
  await startWith('a', Till);
  for (const id of 'abc') await run(member(id).node.takeSnapshot());
  await deploy('abc', Till);
  await repeat('c');
  const Next = defineMachine({
    ...partsOf(Till),
    previous: Till,
    migrate: (till) => ({ ...till, runs: 100 }),
    commands: { add: { since: 2, run: () => 'new' } },
  });
  await deploy('abc', Next);
  expect(await run(box('a').add(0, key('new')))).toBe('new');
  await repeat('a');
  await repeat('w1');
  expect(await run(box('b').runs())).toBe(100);
  expect(said(/diverged|differs/)).toEqual([]);
});

test('calls at once run once for each key, in one entry and in several', async () => {
  const { box, run } = await releasing(Till);
  const keys = Array.from({ length: 60 }, (_, at) => `k${(at * 7) % 20}`);
  const calls = ['a', 'b', 'w1'].flatMap((id) => keys.map((each) => box(id).add(each, key(each))));
  const results = await run(Promise.all(calls));
  expect(new Set(results.map(({ input, run: number }) => `${input} ${number}`)).size).toBe(20);
  expect(results.map(({ input }) => input)).toEqual([...keys, ...keys, ...keys]);
  expect(await run(box('c').runs())).toBe(20);
});

test('another command or input is refused, but not another order of fields', async () => {
  const { box, failureOf, run } = await releasing(Till);
  const list = Array.from({ length: 30 }, (_, id) => ({ id, name: 'x'.repeat(20) }));
  for (const big of [[], list]) {
    const options = key(`k${big.length}`);
    const first = await run(box('a').add({ a: 1, b: big }, options));
    const reordered = big.map(({ id, name }) => ({ name, id }));
    expect(await run(box('w1').add({ b: reordered, c: undefined, a: 1 }, options))).toEqual(first);
    for (const input of [{ a: '1', b: big }, { a: 1, b: [...big, 0] }, { a: 1n, b: big }, 0]) {
      expect(await failureOf(box('b').add(input, options))).toMatchObject(REUSED);
    }
    expect(await failureOf(box('b').other({ a: 1, b: big }, options))).toMatchObject(REUSED);
  }
  expect(await run(box('c').runs())).toBe(2);
});

test.each([
  ['dates', new Date(1), new Date(2)],
  ['maps', new Map([[1, 2]]), new Map([[1, 3]])],
  ['sets', new Set([1]), new Set([2])],
  ['bytes', Uint8Array.of(1), Uint8Array.of(2)],
  ['buffers', Uint8Array.of(1).buffer, Uint8Array.of(2).buffer],
  ['null and undefined', null, undefined],
])('inputs that differ in %s are told apart', async (_, one, other) => {
  const { box, failureOf, run } = await releasing(Till, { size: 1, workers: 0 });
  await run(box('a').add([one], key('k')));
  expect(await failureOf(box('a').add([other], key('k')))).toMatchObject(REUSED);
  expect(await run(box('a').add([one], key('k')))).toMatchObject({ run: 1 });
});

test.each([false, true])('a schema may fill in a new value (asynchronous: %s)', async (isAsync) => {
  let parses = 0;
  const fill = (given) => ({ ...given, number: ++parses });
  const input = z.object({}).transform(isAsync ? async (given) => fill(given) : fill);
  const { box, run } = await releasing(tillWith({}, { add: { input, run: add } }));
  expect(await run(box('w1').add({}, key('k')))).toEqual(await run(box('b').add({}, key('k'))));
});

test.each([false, true])(
  'a retry gets its result from a schema that now refuses it (asynchronous: %s)',
  async (isAsync) => {
    let least = 1;
    const input = z.number().refine(isAsync ? async (n) => n >= least : (n) => n >= least);
    const { box, failureOf, run } = await releasing(tillWith({}, { add: { input, run: add } }));
    await run(box('a').add(1, key('k')));
    least = 2;
    const refused = { code: 'ERR_INVALID_INPUT', outcome: 'not-applied', cause: [{}] };
    for (const id of ['b', 'w1']) {
      const calls = [
        box(id).add(1, key('k')),
        box(id)
          .add(1, key('new'))
          .catch((error) => error),
      ];
      expect(await run(Promise.all(calls))).toMatchObject([{ run: 1 }, refused]);
      expect(await failureOf(box(id).add(0, key('k')))).toMatchObject(REUSED);
    }
    expect(await run(box('a').add(2, key('new')))).toMatchObject({ run: 2 });
  },
);

test('a call that throws leaves no record, and a changed result changes none', async () => {
  const { box, failureOf, run } = await releasing(Till);
  await run(box('a').close(true));
  expect(await failureOf(box('w1').add([1], key('k')))).toMatchObject({ message: 'closed' });
  await run(box('a').close(false));
  for (let round = 0; round < 3; round++) {
    const result = await run(box('a').add([2], key('k')));
    expect(result).toEqual({ run: 1, input: [2] });
    result.input.push('changed');
  }
});

test('a record lasts a day, or as long as its definition has said', async () => {
  const { box, clock, deploy, run } = await releasing(Till);
  const runOf = async (name) => (await run(box('w1').add(0, key(name)))).run;
  expect(await runOf('day')).toBe(1);
  await deploy('abc', tillWith({ idempotencyTtlMs: 60_000 }));
  expect(await runOf('minute')).toBe(2);
  await clock.skip(59_000);
  expect([await runOf('day'), await runOf('minute')]).toEqual([1, 2]);
  await clock.skip(1000);
  expect([await runOf('day'), await runOf('minute')]).toEqual([1, 3]);
  await clock.skip(DAY_MS - 90_000);
  expect(await runOf('day')).toBe(1);
  await clock.skip(30_000);
  expect(await runOf('day')).toBe(4);
});

test('records fill the quota, are not dropped for it, and make room when they expire', async () => {
  const options = { size: 1, workers: 0, memoryBytes: 16 * 2 ** 20 };
  const { box, clock, failureOf, run } = await releasing(Till, options);
  const call = (at) => box('a').add('x'.repeat(20_000), key(`k${at}`));
  let [count, failure] = [0, undefined];
  while (failure === undefined && count < 100) failure = await failureOf(call(count++));
  expect(failure).toMatchObject({ code: 'ERR_QUOTA_EXCEEDED' });
  for (let at = 0; at < count - 1; at++) expect((await run(call(at))).run).toBe(at + 1);
  await clock.skip(DAY_MS + 20_000);
  expect((await run(call(count))).run).toBe(count);
});

test('a purge drops the result and keeps the key, also in a snapshot', async () => {
  const { box, deploy, failureOf, member, run } = await releasing(Till);
  await run(box('w1').add('secret', key('k')));
  await run(purge(member('a')));
  const lost = { code: 'ERR_RESULT_LOST', outcome: 'applied', retryable: false };
  expect(await failureOf(box('w1').add('secret', key('k')))).toMatchObject(lost);
  await run(box('w1').add('later', key('later')));
  await deploy('abc', Till);
  expect(await failureOf(box('b').add('secret', key('k')))).toMatchObject(lost);
  expect(await failureOf(box('b').add('other', key('k')))).toMatchObject(REUSED);
  expect(await run(box('b').add('later', key('later')))).toMatchObject({ run: 2 });
});

test('a purge keeps the results that hold no data', async () => {
  const { box, deploy, failureOf, member, run } = await releasing(Echo);
  const kept = [undefined, null, false, true];
  for (const value of [...kept, 0]) await run(box('a').echo(value, key(`${value}`)));
  await run(purge(member('a')));
  await deploy('abc', Echo);
  for (const value of kept) expect(await run(box('b').echo(value, key(`${value}`)))).toBe(value);
  expect(await failureOf(box('b').echo(0, key('0')))).toMatchObject({ code: 'ERR_RESULT_LOST' });
});

test('a repeat right behind the entry of a purge does not log the result again', async () => {
  const { box, failureOf, member, run } = await releasing(Till);
  await run(box('a').add('secret', key('k')));
  const purging = member('a').node.propose({ type: 'purge' });
  const failure = await failureOf(box('a').add('secret', key('k')));
  expect(failure).toMatchObject({ code: 'ERR_RESULT_LOST' });
  await run(purging);
});

test('until version 18 of the keys, a call with a key is refused and does not run', async () => {
  const cluster = await withKeysVersion(17, () => releasing(Till));
  const { box, clock, deploy, failureOf, member, members, run } = cluster;
  const refusal = { code: 'ERR_VERSION_UNSUPPORTED', outcome: 'not-applied', retryable: true };
  const message = expect.stringContaining('idempotencyKey needs version 18');
  expect(await failureOf(box('w1').add(1, key('k')))).toMatchObject({ ...refusal, message });
  const call = ['add', 1, 1, [], ['k', 1]];
  const { result } = await run(member('a').node.propose({ type: 'machine', machine: 'box', call }));
  expect(result).toEqual([2, 'unknown', message]);
  await deploy('abc', Till);
  await clock.until(() => members.every(({ node }) => node.status().machineVersion >= 18));
  expect(await run(box('w1').add(1, key('k')))).toMatchObject({ run: 1 });
});

test.each([undefined, '', 7, 'é'.repeat(128), '\ud800'])('the key %j is refused', async (given) => {
  const { box, failureOf } = await releasing(Till, { size: 1, workers: 0 });
  const message = expect.stringContaining('box.add: idempotencyKey');
  const failure = await failureOf(box('a').add(1, key(given)));
  expect(failure).toMatchObject({ code: 'ERR_INVALID_OPTION', message });
});

test('the route takes the header, and shows a result only to a token that may write', async () => {
  const data = tempFolder();
  const tokenOf = (name, may, more) => ({ name, token: name.repeat(8), may, ...more });
  const tokens = [
    tokenOf('root', 'admin'),
    tokenOf('curl', 'write'),
    tokenOf('view', 'read'),
    tokenOf('shop', 'write', { namespaces: ['shop'] }),
  ];
  const machines = { till: Till, shop: tillWith() };
  const member = await open({ data, members: `a=${await freeAddress()}`, machines, tokens });
  const url = await mounted(member.handler);
  await member.ready();
  const post = async (name, header, path = 'till/add', body = '{"a":"secret"}') => {
    const headers = {
      authorization: `Bearer ${name.repeat(8)}`,
      'content-type': 'application/json',
      'idempotency-key': header,
    };
    const response = await fetch(`${url}/v1/machines/${path}`, { method: 'POST', headers, body });
    const { error, result } = await response.json();
    return [response.status, error?.code ?? result.run ?? result];
  };
  expect(await post('curl', 'k')).toEqual([200, 1]);
  expect(await post('root', '"k"')).toEqual([200, 1]);
  expect(await member.machines.till.add({ a: 'secret' }, key('k'))).toMatchObject({ run: 1 });
  expect(await post('curl', 'k', 'till/add', '2')).toEqual([400, 'ERR_INVALID_INPUT']);
  for (const header of ['', 'k, k', '"k']) {
    expect(await post('curl', header)).toEqual([400, 'ERR_INVALID_OPTION']);
  }
  expect(await post('view', 'k')).toEqual([403, 'ERR_ACCESS_DENIED']);
  expect(await post('shop', 'k')).toEqual([403, 'ERR_ACCESS_DENIED']);
  expect(await post('view', 'k', 'till/runs')).toEqual([200, 1]);
  await post('shop', 'first', 'shop/add');
  expect(await post('shop', 'k', 'shop/add')).toEqual([200, 2]);
  await purge(member);
  expect(await post('curl', 'k')).toEqual([410, 'ERR_RESULT_LOST']);
  await member.close();
  for await (const entry of dump(data)) expect(JSON.stringify(entry)).not.toContain('secret');
});
