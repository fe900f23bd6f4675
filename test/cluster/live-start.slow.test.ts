import { readFileSync, writeFileSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { ask, listen, served, until } from '../support/http/served.ts';
import { open, recordingLogger, tempFolder } from '../support/open-cluster/members.ts';

test("without a leader, a worker takes its cache, a member's keys, or its defaults", async () => {
  const clock = new ManualClock();
  const { logger } = recordingLogger();
  const world = await clock.run(createTestCluster({ size: 5, workers: 2, clock, logger }));
  onTestFinished(() => clock.run(world.close()));
  /** Files are read and written in real time. */
  const follow = async (worker, namespace, options) => {
    let live: unknown;
    const defaults = { payments: 'default' };
    void worker.live(namespace, { defaults, ...options }).then((each) => (live = each));
    await until(() => clock.advance(200).then(() => expect(live).toBeDefined()));
    return live;
  };
  const [first, second] = world.workers;
  const cache = join(tempFolder(), 'flags.json');
  await clock.run(first.keys('flags').set('payments', 'cached'));
  (await follow(first, 'flags', { cache })).close();
  await clock.run(first.keys('flags').set('payments', 'stored'));
  const foreign = join(tempFolder(), 'foreign.json');
  writeFileSync(foreign, readFileSync(cache, 'utf8').replace(/"birth": ?"/, '$&1'));
  const current = join(tempFolder(), 'current.json');
  (await follow(first, 'flags', { cache: current })).close();
  await clock.advance(1000);
  for (const id of 'abc') await clock.run(world.crash(id));

  const lives = [
    await follow(second, 'flags'),
    await follow(second, 'flags', { cache }),
    await follow(second, 'flags', { cache: current }),
    await follow(second, 'flags', { cache: foreign }),
    await follow(second, 'empty'),
    await follow(world.members.at(-1), 'flags'),
  ];
  const seen = () => lives.map((live) => `${live.get('payments')} from ${live.state.source}`);
  expect(seen()).toEqual([
    'stored from disk',
    'stored from disk',
    'stored from cache',
    'cached from cache',
    'default from defaults',
    'stored from disk',
  ]);
  await clock.run(world.start('a'));
  await until(() =>
    clock.advance(500).then(() => expect(lives.filter(({ state }) => state.error)).toEqual([])),
  );
  expect(seen()).toEqual([
    'stored from cluster',
    'stored from cluster',
    'stored from cluster',
    'stored from cluster',
    'undefined from cluster',
    'stored from cluster',
  ]);
});

test('a worker passes over silent and lagging members, and curl reads locally', async () => {
  const { cluster, members } = await served({ size: 3, handler: { urls: [] } });
  const put = (body) =>
    until(async () =>
      expect((await ask(members.c.url, 'PUT /v1/keys/flags/k', { body })).status).toBe(200),
    );
  await put('1');
  await ask(members.a.url, 'GET /v1/keys/flags/k');
  cluster.network.isolate('a');
  await put('2');
  await ask(members.c.url, 'GET /v1/keys/flags/k');
  cluster.network.isolate('b');
  const silent = await listen(() => undefined);
  const worker = await open({ urls: [silent.url, members.a.url, members.c.url] });
  const live = await worker.live('flags');
  expect([live.get('k'), live.state.source]).toEqual([2, 'disk']);

  // A load balancer whose other two members are down.
  let requests = 0;
  const balancer = await listen((request, response) => {
    if (++requests % 3 > 0) response.writeHead(502).end();
    else members.c.handler(request, response);
  });
  const behind = await (await open({ urls: balancer.url })).live('flags', { defaults: { k: 0 } });
  expect([behind.get('k'), behind.state.source]).toEqual([2, 'disk']);

  const get = (path) => ask(members.a.url, `GET /v1/keys/flags/${path}`);
  expect((await get('k?consistency=local')).text).toBe('1');
  expect((await get('?consistency=local')).json().keys).toHaveLength(1);
  expect((await get('k?consistency=stale')).status).toBe(400);
});

test('a member that hangs behind a load balancer does not hide the keys of another', async () => {
  const { cluster, members } = await served({ size: 3, handler: { urls: [] } });
  await ask(members.c.url, 'PUT /v1/keys/flags/k', { body: '1' });
  await ask(members.c.url, 'GET /v1/keys/flags/k');
  for (const id of 'ab') cluster.network.isolate(id);
  // The first attempt of each local read hangs, and so do all other requests.
  const seen = new Set();
  const hanging = new Set();
  const balancer = await listen(async (request, response) => {
    const body = await buffer(request);
    if (!body.includes('local')) return;
    if (seen.has(body.toString('hex'))) {
      const options = { method: 'POST', headers: request.headers };
      return void httpRequest(members.c.url + request.url, options, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
      )
        .on('error', () => response.destroy())
        .end(body);
    }
    seen.add(body.toString('hex'));
    hanging.add(response.on('close', () => hanging.delete(response)));
  });
  const live = await (await open({ urls: balancer.url })).live('flags', { defaults: { k: 0 } });
  expect([live.get('k'), live.state.source]).toEqual([1, 'disk']);
  await until(() => expect(hanging.size).toBe(0));
});

test("live starts from its cache after a proxy's answer, but not a member's refusal", async () => {
  const token = 'shop-0123456789abcdef';
  const member = await open({ data: ':memory:', token });
  await member.keys('flags').set('beta', true);
  let handle = member.handler;
  const { url } = await listen((request, response) => handle(request, response));
  const options = { cache: join(tempFolder(), 'flags.json'), defaults: { beta: false } };
  const first = await open({ urls: url, token });
  await first.live('flags', options);
  await first.close();
  for (const status of [200, 302, 401, 403, 404]) {
    handle = (_, response) => response.writeHead(status).end('no backend');
    const worker = await open({ urls: url, token });
    const live = await worker.live('flags', options);
    expect([live.get('beta'), live.state.source, live.state.error.code]).toEqual([
      true,
      'cache',
      'ERR_TRANSPORT',
    ]);
    await expect(worker.live('flags', { defaults: {} })).rejects.toThrow(`status ${status}`);
  }
  handle = member.handler;
  const refused = await open({ urls: url, token: `${token}-old` });
  await expect(refused.live('flags', options)).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
});
