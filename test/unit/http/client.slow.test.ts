import { defineMachine, replayMachine } from 'coxswain';
import { connect } from 'coxswain/client';
import { KvClient } from 'coxswain/kv';
import { Locks, ServiceRegistry } from 'coxswain/services';
import { VersionManager } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { retryDelaysFor } from '../../../src/client/cluster-link.ts';
import { checkConnectOptions } from '../../../src/client/options.ts';
import { retryDelayMs } from '../../../src/lib/retry-delay.ts';
import { connected, listen, proxy, served, stop, until } from '../../support/http/served.ts';

const Counter = defineMachine({
  state: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: (state) => state.count },
});
const keysOf = (client) =>
  new KvClient({ proposer: client, machine: client.feed, namespace: 'app' });
const nextValues = async (watch) =>
  (await watch.next()).value.versions.map(({ content }) => content);
const range = (length) => Array.from({ length }, (_, at) => at);

test('1,000 increments total 1,000 despite lost answers and killed leaders', async () => {
  const { cluster, mount, urls } = await served({
    size: 3,
    stateMachine: () => replayMachine(Counter),
    handler: { urls: [] },
  });
  let answers = 0;
  const proxies = await Promise.all(
    urls.map((url) =>
      proxy(
        () => url,
        () => ++answers % 3 === 0,
      ),
    ),
  );
  const counter = Counter.on(
    await connected({ urls: proxies.map(({ url }) => url), requestTimeoutMs: 40_000 }),
  );
  const results = [];
  const work = async () => {
    for (const _ of range(25)) {
      if (results.push(await counter.add()) % 300 !== 0) continue;
      const { id } = await cluster.leader();
      await cluster.stop(id);
      await cluster.leader();
      await cluster.start(id);
      mount(id);
    }
  };
  await Promise.all(range(40).map(work));
  expect(await counter.count()).toBe(1000);
  expect(results.sort((a, b) => a - b)).toEqual(range(1000).map((at) => at + 1));
});

test('calls of one turn share requests, also beyond the window of a session', async () => {
  const { members, url } = await served({ postOnly: true });
  const keys = keysOf(await connected({ urls: url }));
  const written = await Promise.all(range(3000).map((at) => keys.set(`k${at}`, at)));
  expect(new Set(written.map(({ revision }) => revision)).size).toBe(3000);
  expect(members.a.requests).toBeLessThan(40);
  const listed = [];
  for await (const { key } of keys.list()) listed.push(key);
  expect(listed).toHaveLength(3000);
});

test('long values that exceed one response all arrive, in reads, lists and watches', async () => {
  const keys = keysOf(await connected({ urls: (await served()).url }));
  const value = 'x'.repeat(900_000);
  await Promise.all(range(8).map((at) => keys.set(`k${at}`, value)));
  const read = await Promise.all(range(8).map((at) => keys.get(`k${at}`)));
  for await (const version of keys.list()) read.push(version);
  const watch = keys.watch({ prefix: '' }, { after: 0 });
  for (const _ of range(8)) read.push(...(await watch.next()).value.versions);
  expect(read.filter(({ content }) => content === value)).toHaveLength(24);
});

test('versions, locks, jobs and the registry run over clients', async () => {
  const { url } = await served();
  const clients = [await connected({ urls: url }), await connected({ urls: `${url}/v1/` })];
  const [one, other] = clients;
  await keysOf(one).set('k', 1);
  await keysOf(one).set('k', 2);
  await new VersionManager({ proposer: other, namespace: 'app' }).rollbackVersion('k', 1);
  expect((await keysOf(one).get('k')).content).toBe(1);
  const locks = clients.map((client) => new Locks({ proposer: client, grants: client.feed }));
  const increment = (at) =>
    locks[at % 2].run('lock', async () =>
      keysOf(one).set('k', (await keysOf(one).get('k')).content + 1),
    );
  await Promise.all(range(20).map(increment));
  expect((await keysOf(other).get('k')).content).toBe(21);
  let runs = 0;
  await Promise.all(locks.map((each) => each.once('job', () => void runs++)));
  expect(runs).toBe(1);
  const [registry, viewer] = clients.map(
    (client) => new ServiceRegistry({ proposer: client, machine: client.feed }),
  );
  const view = viewer.view('shop');
  await view.ready();
  await registry.register({ service: 'shop', id: 'x', address: 'x:1' });
  await until(() => expect(view.nodes).toHaveLength(1));
  await Promise.all([registry.close(), viewer.close()]);
});

test('watchers at different positions each get every change once, in order', async () => {
  const keys = keysOf(await connected({ urls: (await served()).url }));
  const [fast, slow, single] = [
    keys.watch({ prefix: '' }),
    keys.watch({ prefix: '' }),
    keys.watch({ key: 'k1' }),
  ];
  for (const at of range(10)) {
    const next = nextValues(fast);
    await keys.set(`k${at % 2}`, at);
    expect(await next).toEqual([at]);
  }
  for (const at of range(10)) expect(await nextValues(slow)).toEqual([at]);
  for (const at of [1, 3, 5, 7, 9]) expect(await nextValues(single)).toEqual([at]);
});

test('a watch from a compacted or a future revision fails with ERR_COMPACTED', async () => {
  const client = await connected({ urls: (await served()).url });
  const keys = keysOf(client);
  for (const at of range(3)) await keys.set('k', at);
  await client.propose({ type: 'compact', revision: 3 });
  for (const after of [1, 99]) {
    await expect(keys.watch({ prefix: '' }, { after }).next()).rejects.toMatchObject({
      code: 'ERR_COMPACTED',
    });
  }
});

test('a client with one URL learns the others, prefers the leader, and fails over', async () => {
  const { cluster, leader, members } = await served({ size: 3, postOnly: true });
  const first = members[cluster.ids.find((id) => id !== leader.id)];
  const keys = keysOf(await connected({ urls: first.url }));
  await until(async () => {
    const { id } = await cluster.leader();
    const before = members[id].requests;
    for (const at of range(5)) await keys.set('other', at);
    expect(members[id].requests - before).toBeGreaterThanOrEqual(5);
  });
  const next = nextValues(keys.watch({ key: 'k' }));
  stop(first.server);
  members[leader.id].handler.close();
  await keys.set('k', 'after');
  expect(await next).toEqual(['after']);
});

test('a local read on a lagging member is never older than what the client saw', async () => {
  const { cluster, leader, members } = await served({ size: 3, handler: { urls: [] } });
  const behind = cluster.ids.find((id) => id !== leader.id);
  let target = leader.id;
  const keys = keysOf(
    await connected({
      urls: (
        await proxy(
          () => members[target].url,
          () => false,
        )
      ).url,
    }),
  );
  await keys.set('k', 'old');
  cluster.network.isolate(behind);
  await keys.set('k', 'new');
  target = behind;
  await expect(keys.get('k', { consistency: 'local', timeoutMs: 200 })).rejects.toMatchObject({
    retryable: true,
    outcome: 'not-applied',
  });
  cluster.network.heal();
  expect((await keys.get('k', { consistency: 'local' })).content).toBe('new');
});

test.each([
  ['the same members and a shorter history', 1, 0],
  ['other members and a longer history', 2, 20],
])('a bare cluster that is recreated with %s fails watches', async (_, size, writes) => {
  const [old, fresh] = [
    await served({ handler: { urls: [] } }),
    await served({ size, handler: { urls: [] } }),
  ];
  let target = old;
  const keys = keysOf(
    await connected({
      urls: (
        await proxy(
          () => target.url,
          () => false,
        )
      ).url,
    }),
  );
  for (const at of range(9)) await keys.set('k', at);
  const others = new KvClient({ proposer: fresh.leader, namespace: 'app' });
  for (const at of range(writes)) await others.set('k', at);
  const failure = keys
    .watch({ key: 'k' })
    .next()
    .catch((error) => error);
  target = fresh;
  old.members.a.handler.close();
  // With the same members, nothing tells a bare cluster from its own older disks.
  const isSame = size === old.cluster.ids.length;
  const refusal = { code: 'ERR_WRONG_CLUSTER' };
  expect(await failure).toMatchObject(isSame ? { code: 'ERR_COMPACTED' } : refusal);
  const outcome = await keys.set('k', 'again').catch((error) => error);
  expect(outcome).toMatchObject(isSame ? { version: writes + 1 } : refusal);
});

test('a write that is aborted before its answer has the outcome unknown', async () => {
  const { url } = await served({ handler: { urls: [] } });
  let beforeAnswer = () => undefined;
  const between = await proxy(
    () => url,
    () => beforeAnswer(),
  );
  const keys = keysOf(await connected({ urls: between.url }));
  await keys.set('k', 1);
  const caller = new AbortController();
  beforeAnswer = () => caller.abort();
  await expect(keys.set('k', 2, { signal: caller.signal })).rejects.toMatchObject({
    code: 'ERR_ABORTED',
    outcome: 'unknown',
  });
  expect(await keys.get('k')).toMatchObject({ content: 2 });
});

test('a lost answer has the outcome unknown, and a refused connection not-applied', async () => {
  const { url } = await served({ handler: { urls: [] } });
  let isDropping = false;
  const between = await proxy(
    () => url,
    () => isDropping,
  );
  const keys = keysOf(await connected({ urls: between.url }));
  await keys.set('k', 1);
  isDropping = true;
  await expect(keys.set('k', 2, { timeoutMs: 200 })).rejects.toMatchObject({
    code: 'ERR_TIMEOUT',
    outcome: 'unknown',
    retryable: true,
  });
  stop(between.server);
  await until(() =>
    expect(keys.set('k', 3, { timeoutMs: 200 })).rejects.toMatchObject({
      outcome: 'not-applied',
      message: expect.stringContaining('ECONNREFUSED'),
    }),
  );
});

test('an expired session is replaced, and a write whose answer was lost is unknown', async () => {
  const { leader, url } = await served({ handler: { urls: [] } });
  // The log entry that closes a session has the same effect as its expiry.
  const expire = () =>
    Promise.all(range(leader.status().applied).map((at) => leader.relay.close(at + 1, {})));
  let isDropping = false;
  let expiring: Promise<unknown> | undefined;
  // The worker sends a copy of a silent request, so no answer may pass until the session is gone.
  const drops = async () => {
    if (!isDropping) return false;
    expiring ??= expire();
    await expiring;
    isDropping = false;
    return true;
  };
  const keys = keysOf(await connected({ urls: (await proxy(() => url, drops)).url }));
  await keys.set('k', 1);
  await expire();
  expect(await keys.set('k', 2)).toMatchObject({ version: 2 });
  isDropping = true;
  await expect(keys.set('k', 3)).rejects.toMatchObject({
    code: 'ERR_SESSION_EXPIRED',
    outcome: 'unknown',
  });
  expect(await keys.set('k', 4)).toMatchObject({ version: 4 });
});

test('an error keeps its code and outcome, and fails only its own call', async () => {
  const keys = keysOf(await connected({ urls: (await served()).url }));
  const [long, huge, short] = await Promise.allSettled([
    keys.set('a', 'x'.repeat(2e6)),
    keys.get('a', { consistency: 'eventual' }),
    keys.set('b', 1),
  ]);
  expect(long.reason).toMatchObject({
    code: 'ERR_COMMAND_TOO_LARGE',
    outcome: 'not-applied',
    retryable: false,
  });
  expect(huge.reason).toMatchObject({ code: 'ERR_INVALID_OPTION' });
  expect(short.status).toBe('fulfilled');
});

test.each([['5000'], [{ toString: 1, valueOf: 1 }]])('a limit of %j is refused', async (limit) => {
  const client = await connected({ urls: (await served()).url });
  await expect(
    client.read({ type: 'list', namespace: 'app', prefix: '', limit }),
  ).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
});

test('a command that the defined machine lacks never enters the log', async () => {
  const { leader, url } = await served({ stateMachine: () => replayMachine(Counter) });
  const client = await connected({ urls: url });
  await expect(client.propose(['subtract', 1, undefined])).rejects.toMatchObject({
    code: 'ERR_VERSION_UNSUPPORTED',
    outcome: 'not-applied',
  });
  expect(leader.status().running).toBe(true);
});

test('closing a client ends its watches, releases its locks and closes its session', async () => {
  const { cluster, leader, url } = await served();
  const client = await connect({ urls: url });
  const next = keysOf(client).watch({ key: 'k' }).next();
  const holding = {};
  void new Locks({ proposer: client, grants: client.feed })
    .run(
      'lock',
      ({ signal }) =>
        new Promise((resolve) => {
          holding.isHeld = true;
          signal.addEventListener('abort', resolve);
        }),
    )
    .catch(() => undefined);
  await until(() => expect(holding.isHeld).toBe(true));
  await client.close();
  expect(await next).toMatchObject({ done: true });
  expect(cluster.machine('a').query({ type: 'lock', lock: 'lock' }).lock.holders).toEqual([]);
  expect(leader.status().sessions).toBe(0);
  await expect(keysOf(client).get('k')).rejects.toMatchObject({ code: 'ERR_CLOSED' });
});

test.each([1, 3, 5, 7, 9])(
  'after an outage, a client tries a majority of %i members in 750 ms',
  (size) => {
    const longestMs = retryDelayMs(1000, retryDelaysFor(size), 1);
    expect(longestMs * (Math.floor(size / 2) + 1)).toBeLessThanOrEqual(750);
  },
);

test.each([
  {},
  { urls: [] },
  { urls: 'localhost:7480' },
  { urls: 'http://a.invalid' },
  { url: 'x' },
  { urls: 'https://a.invalid', token: 'short' },
])('connect refuses the options %j', (options) => {
  expect(() => checkConnectOptions(options)).toThrow(
    expect.objectContaining({ code: 'ERR_INVALID_OPTION' }),
  );
});

test('a write that cannot open its session names the cause once', async () => {
  const { members } = await served({ handler: { urls: [] } });
  let isDown = false;
  const { url } = await listen((request, response) => {
    if (isDown) response.writeHead(502).end();
    else members.a.handler(request, response);
  });
  const keys = keysOf(await connected({ urls: url }));
  isDown = true;
  const { message } = await keys.set('k', 1, { timeoutMs: 1000 }).catch((error) => error);
  expect(message.match(/no result in time/g)).toHaveLength(1);
  expect(message).toContain('502, so this is a proxy that cannot reach a member');
});
