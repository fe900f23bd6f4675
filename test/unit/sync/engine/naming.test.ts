// Sites that are named after their first writes, renamed, or made from a copy.
import { changeSettings, KvMachine } from 'coxswain/kv';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type EngineSite, type SiteOptions, SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function unnamed(name: string, options: SiteOptions): Promise<EngineSite> {
  return world.unstarted(name, { machine: await KvMachine.create(), ...options });
}

async function nameAndStart({ engine, name, proposer }: EngineSite): Promise<void> {
  await changeSettings(proposer, { site: `${name}@1` });
  await world.value(engine.start());
}

/** A machine with the state of `site`, as a process that is started as `name` has it. */
async function copyOf(site: EngineSite, name: string): Promise<KvMachine> {
  const machine = await KvMachine.create({ site: `${name}@1` });
  await machine.restore(ReadableStream.from(site.machine.snapshot()));
  return machine;
}

async function adoptSettings({ machine, proposer }: EngineSite): Promise<void> {
  await proposer.propose(machine.ownCommand({ machineVersion: machine.version, members: 1 }));
}

describe('a site that is named later', () => {
  test('keys, deletions and leases from before a site had a name replicate', async () => {
    const us = await world.site('us', { peers: ['eu'] });
    await us.keys().set('deleted', 'older');
    await world.clock.advance(10);
    const eu = await unnamed('eu', { peers: ['us'] });
    const lease = await eu.keys().grant(600_000);
    await eu.keys().set('leased', 1, { lease });
    for (const key of ['kept', 'deleted']) await eu.keys().set(key, 1);
    await eu.keys().delete('deleted');
    await nameAndStart(eu);
    await world.agree();
    expect(['kept', 'leased', 'deleted'].map((key) => us.get(key))).toEqual([1, 1, undefined]);
    await eu.keys().revoke(lease);
    await world.clock.until(() => us.get('leased') === undefined);
  });

  test('two sites that were both unnamed record a conflict about a key of both', async () => {
    const eu = await unnamed('eu', { peers: ['us'] });
    const us = await unnamed('us', { peers: ['eu'] });
    await us.keys().set('only us', 1);
    for (const site of [eu, us]) await site.keys().set('a', site.name);
    for (const site of [eu, us]) await nameAndStart(site);
    await world.agree();
    const records = await Promise.all(
      [eu, us].map((each) => each.receivers[0].conflicts.about('a')),
    );
    expect(records.flat().length).toBeGreaterThan(0);
    expect(eu.get('only us')).toBe(1);
  });
});

test('unnamed writes that a peer has passed as dead letters are sent again', async () => {
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  await world.agree();
  // An earlier release has left its log like this.
  await changeSettings(eu.proposer, { site: 'local@1' });
  await eu.keys().set('old', 1);
  await changeSettings(eu.proposer, { site: 'eu@1' });
  await eu.keys().set('new', 2);
  await world.clock.until(() => us.get('new') === 2);
  expect(us.engine.deadLetters.list()).toMatchObject([{ version: { key: 'old' } }]);
  await world.value(eu.engine.close());
  const engine = { random: () => 0.25 };
  const again = await world.site('eu', { peers: ['us'], machine: eu.machine, engine });
  await world.agree(again, us);
  expect([us.get('old'), again.get('old'), us.status().deadLetters]).toEqual([1, 1, 0]);
});

test('a site that is restarted with its first name gets it when the engine starts', async () => {
  const before = await unnamed('eu', {});
  await adoptSettings(before);
  await before.keys().set('a', 1);
  const status = () => ({ cluster: 'c', voters: ['a', 'b', 'c'] });
  const machine = await copyOf(before, 'eu');
  const eu = await world.site('eu', {
    machine,
    peers: ['us'],
    proposer: (own) => ({ ...own, status }),
  });
  await world.agree(eu, await world.site('us', { peers: ['eu'] }));
});

test('a copy with a name of its own replicates with its original, also a second time', async () => {
  const eu = await world.unstarted('eu', { peers: ['us'] });
  await adoptSettings(eu);
  await world.value(eu.engine.start());
  await eu.keys().set('a', 1);
  const machines = [await copyOf(eu, 'us'), await copyOf(eu, 'us')];
  for (const [at, machine] of machines.entries()) {
    const engine = { random: () => at / 4 };
    const us = await world.site('us', { machine, peers: ['eu'], engine });
    await us.keys().set(`us ${at}`, 1);
    await eu.keys().set(`eu ${at}`, 1);
    await world.agree(eu, us);
    await world.value(us.engine.close());
  }
  expect(eu.text().split('\n')).toHaveLength(5);
});

test.each([
  ['only', 'eu', /changeSettings/],
  ['recovered', 'asia', /^$/],
])('a cluster %s that is started with another name is %s', async (cluster, name, hint) => {
  const eu = await world.unstarted('eu');
  await adoptSettings(eu);
  await world.value(eu.engine.start());
  const status = () => ({ cluster, voters: ['a', 'b', 'c'] });
  const machine = await copyOf(eu, 'asia');
  await world.site('us', { peers: [{ site: 'asia' }] });
  const proposer = (own) => ({ ...own, status });
  const asia = await world.site('asia', { machine, peers: ['us'], proposer });
  await world.clock.advance(1000);
  expect(machine.settings.site).toMatch(`${name}@`);
  expect(asia.status().reason ?? '').toMatch(hint);
});
