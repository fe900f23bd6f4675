// Tasks: one-shot replications with another site.
import { afterEach, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

/** `us` can reach `eu`, but has no strategies, so only tasks replicate. */
async function start() {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const manual = { site: 'eu', addresses: ['eu'], strategies: [] };
  const us = await world.site('us', { peers: [manual] });
  const states: string[] = [];
  us.engine.on('task', ({ state }) => states.push(state));
  return { eu, us, states, tasks: us.engine.tasks };
}

test('a peer without strategies gets requests only while a task runs', async () => {
  const { eu, states, tasks, us } = await start();
  for (let at = 0; at < 50; at++) await eu.keys().set(`key ${at}`, at);
  await world.clock.advance(60_000);
  expect(world.lines.asked).toEqual([]);
  const { id } = tasks.start('eu', { batchSize: 7 });
  const done = await world.value(tasks.done(id));
  expect([us.get('key 0'), us.get('key 49')]).toEqual([0, 49]);
  expect(done).toMatchObject({ state: 'completed', site: 'eu', direction: 'pull', failures: 0 });
  expect(done.cursor).toBeGreaterThanOrEqual(done.target ?? Number.POSITIVE_INFINITY);
  expect(states).toEqual(['running', 'completed']);
  const asked = world.lines.asked.length;
  await eu.keys().set('later', 1);
  await world.clock.advance(60_000);
  expect([world.lines.asked.length, us.get('later')]).toEqual([asked, undefined]);
});

test.each(['pull', 'push'])('a %s shows progress during the first copy', async (direction) => {
  const { eu, tasks, us } = await start();
  const sender = direction === 'pull' ? eu : us;
  for (let at = 0; at < 25; at++) await sender.keys().set(`key ${at}`, at);
  const seen = new Set<number>();
  world.lines.onRequest = async ({ bytes }) => {
    for (const { versions } of tasks.list()) seen.add(versions);
    return bytes;
  };
  const done = await world.value(tasks.done(tasks.start('eu', { direction, batchSize: 10 }).id));
  expect([...seen.add(done.versions)]).toEqual([0, 10, 20, 25]);
});

test('a task ends although the sender keeps writing', async () => {
  const { eu, tasks, us } = await start();
  await eu.keys().set('first', 1);
  let at = 0;
  world.lines.onRequest = async ({ bytes }) => {
    // Every pull finds more changes than one batch holds.
    for (let more = 0; more < 3; more++) await eu.keys().set(`more ${at++}`, at);
    return bytes;
  };
  const { id } = tasks.start('eu', { batchSize: 2 });
  await world.value(tasks.done(id));
  expect(us.get('first')).toBe(1);
});

test('a push arrives, also while the peer waits here for changes', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: [{ site: 'eu', addresses: ['eu'], strategies: [] }] });
  await world.clock.advance(1000);
  await us.keys().set('a', 1);
  const { id } = us.engine.tasks.start('eu', { direction: 'push' });
  await world.value(us.engine.tasks.done(id));
  expect(eu.get('a')).toBe(1);
});

test('a task that cannot reach its peer fails, and `retry` restarts it', async () => {
  const { eu, states, tasks, us } = await start();
  await eu.keys().set('a', 1);
  world.lines.cut('eu');
  const { id } = tasks.start('eu', { maxRetries: 2 });
  const failure = { code: 'ERR_TRANSPORT', message: 'eu is out of reach' };
  await expect(world.value(tasks.done(id))).rejects.toMatchObject(failure);
  expect(tasks.get(id)).toMatchObject({ state: 'failed', failures: 3, reason: failure.message });
  world.lines.heal();
  await world.clock.advance(10 * 60_000);
  expect(us.get('a'), 'nobody has asked it to go on').toBeUndefined();
  tasks.retry(id);
  await world.value(tasks.done(id));
  expect(us.get('a')).toBe(1);
  const ways = ['running', 'retrying', 'failed', 'pending', 'running', 'completed'];
  expect(states.filter((state, place) => state !== states[place - 1])).toEqual(ways);
});

test('a paused task sends no requests until it is resumed', async () => {
  const { eu, tasks, us } = await start();
  await eu.keys().set('a', 1);
  const { id } = tasks.start('eu');
  tasks.pause(id);
  await world.clock.advance(60_000);
  expect(us.get('a')).toBeUndefined();
  tasks.resume(id);
  await world.value(tasks.done(id));
  expect(us.get('a')).toBe(1);
});

test('a call that does not fit the state of a task is refused', async () => {
  const { tasks } = await start();
  const { id } = tasks.start('eu');
  expect(() => tasks.resume(id)).toThrow(/resume: task-1 is running, but must be paused/);
  expect(() => tasks.retry(id)).toThrow(expect.objectContaining({ code: 'ERR_CONDITION' }));
  expect(tasks.cancel(id)).toMatchObject({ state: 'cancelled' });
  expect(() => tasks.cancel(id)).toThrow(expect.objectContaining({ code: 'ERR_CONDITION' }));
  await expect(tasks.done(id)).rejects.toMatchObject({ code: 'ERR_ABORTED' });
  const unknown = expect.objectContaining({ code: 'ERR_INVALID_OPTION' });
  expect(() => tasks.pause('task-9')).toThrow(unknown);
  expect(() => tasks.start('ap')).toThrow(unknown);
  expect(() => tasks.start('eu', { batchSize: 0 })).toThrow(unknown);
});

test('a task cannot be started for a peer without an address', async () => {
  const { eu } = await start();
  expect(() => eu.engine.tasks.start('us')).toThrow(/'us' has no address/);
});

test('the tasks of a peer end with it, and all others with the engine', async () => {
  const { tasks, us } = await start();
  world.lines.cut('eu');
  const gone = tasks.done(tasks.start('eu').id);
  us.engine.removePeer('eu');
  await expect(gone).rejects.toMatchObject({ code: 'ERR_ABORTED' });
  us.engine.addPeer({ site: 'eu', addresses: ['eu'], strategies: [] });
  const closed = tasks.done(tasks.start('eu').id);
  const closing = us.engine.close();
  await expect(closed).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  await world.value(closing);
  expect(tasks.list({ state: 'cancelled' })).toHaveLength(2);
});

test('a wait for a task says why that task is not done', async () => {
  const { tasks } = await start();
  world.lines.cut('eu');
  const { id } = tasks.start('eu');
  await expect(world.value(tasks.done(id, { timeoutMs: 1000 }))).rejects.toMatchObject({
    code: 'ERR_TIMEOUT',
    message: expect.stringContaining(`${id} was not completed: eu is out of reach`),
  });
});

test('beyond 1,000 tasks, a new one takes the place of one that has ended', async () => {
  const { tasks } = await start();
  const ids = Array.from({ length: 1000 }, () => tasks.pause(tasks.start('eu').id).id);
  expect(() => tasks.start('eu')).toThrow(expect.objectContaining({ code: 'ERR_QUEUE_FULL' }));
  tasks.cancel(ids[1]);
  tasks.start('eu');
  expect([tasks.get(ids[0])?.state, tasks.get(ids[1])]).toEqual(['paused', undefined]);
});
