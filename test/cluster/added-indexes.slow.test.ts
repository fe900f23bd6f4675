// What waits while the members build an index that a release has added, and what goes on.
import { ManualClock } from 'coxswain/testkit';
import { afterEach, expect, test, vi } from 'vitest';
import { Additions } from '../../src/machines/releases/additions/additions.ts';
import { IndexAdditions } from '../../src/machines/releases/additions/index-additions.ts';
import { MapIndex } from '../../src/machines/values/large-map/map-index.ts';
import { CITY, EMAIL, openShop, shopWith } from '../support/cluster/growing-shop.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { ISSUES, trackerWith, unique } from '../support/cluster/tracker.ts';
import { freeAddress, listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';

afterEach(() => vi.restoreAllMocks());

/** Deploys the indexes. Their builds take time, and make no progress until `finish`. */
async function building(indexes, options = {}, ids = 'a') {
  const clock = new ManualClock();
  const cluster = await openShop({ size: 1, clock, ...options });
  const { build } = Additions.prototype;
  const builders = new Set();
  let finished = 0;
  clock.soon = (callback) => void clock.after(5, callback);
  vi.spyOn(Additions.prototype, 'build').mockImplementation(function () {
    return [...builders.add(this)].indexOf(this) < finished && build.call(this);
  });
  await cluster.deploy(ids, shopWith(indexes));
  const seen = () => cluster.run(cluster.box('a').field('seen'));
  return { ...cluster, seen, finish: () => finished++ };
}

test('a command that needs the index waits with its caller, and other callers go on', async () => {
  const { box, clock, finish, run, seen, workers } = await building(CITY);
  const { count, inCity, note } = box('w1');
  await run(note('first'));
  const waiting = Promise.all([inCity('Oslo'), note('1'), note('2'), count('w1'), note('3')]);
  await clock.advance(4000);
  await run(box('a').put(['di', 'd@x', 'Oslo']));
  await run(workers[0].keys('k').set('key', 1));
  expect(await seen()).toEqual(['first', '1', '2']);
  const buildAtOnce = vi.spyOn(MapIndex.prototype, 'build');
  finish();
  expect((await run(waiting))[0]).toBe(3);
  expect(await seen()).toEqual(['first', '1', '2', 'w1 3', '3']);
  expect(buildAtOnce).not.toHaveBeenCalled();
});

test('a caller goes on after its waiting command has timed out', async () => {
  const { box, failureOf, run, seen } = await building(CITY);
  for (const id of ['a', 'w1']) {
    expect(await failureOf(box(id).count(id, { timeoutMs: 300 }))).toBeDefined();
    await run(box(id).note(id));
  }
  expect(await seen()).toEqual(['a', 'w1']);
});

test('a timer and a done that need the index wait, and become no dead letters', async () => {
  const { box, clock, finish, member, run, said, seen, workers } = await building(CITY);
  workers[0].consume('box', 'mail', () => undefined);
  await run(Promise.all([box('a').later(10), box('a').mail()]));
  await clock.advance(2000);
  const { last } = member('a').node.status();
  await clock.advance(2000);
  expect(member('a').node.status().last).toBeLessThan(last + 10);
  await run(box('a').note('meanwhile'));
  finish();
  await clock.advance(1000);
  expect((await seen()).sort()).toEqual(['done 2', 'meanwhile', 'timer 2']);
  expect(said(/threw|dead/)).toEqual([]);
});

test('a write to a table that gains a unique index waits, and is then checked', async () => {
  const { box, clock, finish, run } = await building(EMAIL);
  const duplicate = box('w1')
    .put(['eve', 'b@x'])
    .catch((error) => error);
  await clock.advance(2000);
  await run(box('a').note('other tables go on'));
  finish();
  expect(await run(duplicate)).toMatchObject({ uniqueIndex: 'email' });
});

test('the leader adds an index only when no follower is still building it', async () => {
  const { box, clock, finish, lead, run, told } = await building(CITY, { size: 3 }, 'bc');
  await lead('b');
  finish();
  await clock.advance(3000);
  expect(await run(box('b').inCity('Oslo'))).toBe(2);
  expect(told(/has gained/)).toEqual([]);
  finish();
  expect(await run(box('c').inCity('Oslo'))).toBe(2);
  await clock.advance(1000);
  expect(told(/has gained/)).toHaveLength(3);
});

test('an addition gets past a queue that is full of calls which wait for it', async () => {
  const node = { limits: { maxQueuedProposals: 8 } };
  const { clock, failureOf, finish, member, run, seen } = await building(CITY, { node });
  const call = (who) => shopWith().call('count', who);
  const count = (who) =>
    member('a').node.propose({ type: 'machine', machine: 'box', call: call(who) });
  await clock.advance(2000);
  const waiting = Promise.all([...'12345678'].map(count));
  await clock.advance(100);
  expect(await failureOf(count('9'))).toMatchObject({ code: 'ERR_QUEUE_FULL' });
  finish();
  await run(waiting);
  expect(await seen()).toEqual([...'12345678'].map((who) => `${who} 2`));
});

test('a full machine gets its additions, which a command that makes room may need', async () => {
  const { box, deploy, failureOf, run } = await openShop({ size: 1, memoryBytes: 16 * 2 ** 20 });
  const fill = () => failureOf(box('a').note('x'.repeat(60_000)));
  while ((await fill()) === undefined);
  await deploy('a', shopWith(CITY, { invoice: 1 }));
  await run(box('a').count('full'));
  expect((await run(box('a').field('seen'))).at(-1)).toBe('full 2');
  expect(await fill()).toMatchObject({ code: 'ERR_QUOTA_EXCEEDED' });
});

test('the first calls over HTTP see the additions, which are logged and counted', async () => {
  const token = 'a-token-for-the-test-of-additions';
  const options = { ...(await listOf('a'))('a'), token };
  const first = await open({ ...options, machines: { box: shopWith() } });
  for (const id of ['ann', 'cy']) await first.machines.box.put([id, 'a@x', 'Oslo']);
  await first.close();
  const logger = { debug() {}, info: vi.fn(), warn() {}, error() {} };
  const box = shopWith({ ...CITY, ...EMAIL }, { invoice: 1000 });
  const http = await freeAddress();
  await (await open({ ...options, http, logger, machines: { box } })).ready();
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const ask = async (path, body?) =>
    (
      await fetch(`http://${http}${path}`, { headers, ...(body && { method: 'POST', body }) })
    ).text();
  expect(await ask('/v1/machines/box/bill', 'null')).toMatch(/1001/);
  expect(await ask('/v1/machines/box/inCity', '"Oslo"')).toMatch(/:2\b/);
  expect(await ask('/v1/machines/box/put', '["eve","a@x"]')).toMatch(/is unique/);
  await expect.poll(() => ask('/metrics'), PATIENTLY).toMatch(/blocked_additions\{.*\} 1/);
  expect(logger.info.mock.calls.flatMap(([, text]) => text.split('has gained ').slice(1))).toEqual([
    'state.invoice',
    'the index "city" on state.users',
    'the index "email" on state.users',
  ]);
});

test('an edited index answers before it is stored, and the old one refuses nothing', async () => {
  const cluster = await releasing(trackerWith({ parent: unique('org') }), { size: 1 });
  const { box, clock, deploy, failureOf, run } = cluster;
  await run(box('a').put(ISSUES));
  const held = vi.spyOn(IndexAdditions.prototype, 'due').mockReturnValue([]);
  await deploy('a', trackerWith({ parent: 'project' }));
  const range = { index: 'parent', equals: 2 };
  expect((await failureOf(box('a').refill(range))).message).toBe('only');
  expect(await run(box('a').find(range))).toEqual(['ours']);
  const put = box('a').put([['second', { org: 1, project: 2 }]]);
  await clock.advance(1000);
  held.mockRestore();
  await run(put);
  expect(await run(box('a').list(range))).toEqual(['ours', 'second']);
});
