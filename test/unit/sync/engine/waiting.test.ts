// `waitFor`: a write is known to have arrived at the other site.
import { afterEach, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function start() {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: ['eu'] });
  return { eu, us };
}

test('each side can wait until its own writes have arrived', async () => {
  const { eu, us } = await start();
  for (const [here, there] of [[us, eu] as const, [eu, us] as const]) {
    await here.keys().set(here.name, 1);
    await world.value(here.engine.waitFor(there.name));
    expect(there.get(here.name)).toBe(1);
  }
});

test('a site can wait for what another one has written', async () => {
  const { eu, us } = await start();
  const { revision } = await eu.keys().set('a', 1);
  expect(us.get('a')).toBeUndefined();
  await world.value(us.engine.waitFor('eu', { taken: revision }));
  expect(us.get('a')).toBe(1);
  await world.value(eu.engine.waitFor('us', { sent: revision }));
});

test('a call that waits in vain says for what; its signal or the engine ends it', async () => {
  const { eu, us } = await start();
  world.lines.cut('eu');
  await us.keys().set('a', 1);
  const { revision } = us.machine;
  const late = us.engine.waitFor('eu', {}, { timeoutMs: 5000 });
  const message = expect.stringContaining(
    `within 5000 ms, eu did not apply revision ${revision}: eu is out of reach`,
  );
  await expect(world.value(late)).rejects.toMatchObject({ code: 'ERR_TIMEOUT', message });
  const stop = new AbortController();
  const aborted = us.engine.waitFor('eu', {}, { signal: stop.signal });
  stop.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ERR_ABORTED' });
  const closed = eu.engine.waitFor('us', { taken: 900 });
  const closing = eu.engine.close();
  await expect(closed).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  await world.value(closing);
});

test('an unknown site or a misspelt point is refused', async () => {
  const { us } = await start();
  const refusal = { code: 'ERR_INVALID_OPTION' };
  await expect(us.engine.waitFor('ap')).rejects.toMatchObject(refusal);
  await expect(us.engine.waitFor('eu', { send: 3 })).rejects.toMatchObject(refusal);
});

test('a member sees each write arrive that another member of its site has applied', async () => {
  const { eu, us } = await start();
  const { engine } = await world.site('us-b', {
    machine: us.machine,
    peers: [{ site: 'eu', addresses: ['eu'], strategies: [] }],
  });
  await world.value(engine.tasks.done(engine.tasks.start('eu').id));
  for (const value of [1, 2, 3]) {
    const { revision } = await eu.keys().set('a', value);
    await world.value(engine.waitFor('eu', { taken: revision }));
    expect(us.get('a')).toBe(value);
  }
});

test('a site can wait for a write that has reached it through a third site', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: ['us', 'ap'] });
  const us = await world.site('us', { peers: [{ site: 'eu' }, 'ap'] });
  await world.site('ap', { peers: [{ site: 'eu' }, { site: 'us' }] });
  await world.agree();
  eu.engine.pause('us');
  const { revision } = await eu.keys().set('a', 1);
  await world.value(us.engine.waitFor('eu', { taken: revision }));
  expect(us.get('a')).toBe(1);
});

test('without a leader, waitFor goes by the log of this member after five seconds', async () => {
  world = new SyncWorld();
  const status = () => ({ cluster: 'only', voters: ['a', 'b', 'c'] });
  await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: ['eu'], proposer: (own) => ({ ...own, status }) });
  await us.keys().set('k', 1);
  await world.agree();
  us.proposer.read = () => Promise.reject(new Error('there is no leader'));
  const resolved = [];
  void us.engine.waitFor('eu').then(({ site }) => resolved.push(site));
  await world.clock.advance(4900);
  expect(resolved).toEqual([]);
  await world.clock.advance(200);
  expect(resolved).toEqual(['eu']);
});
