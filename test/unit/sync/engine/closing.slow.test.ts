// Engines that are closed, or lose a peer, while something is under way.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { CoxswainError } from 'coxswain';
import type { SyncProposer } from 'coxswain/sync';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

/** While `election.isOn`, there is no leader: calls are refused after 100 ms. */
function inElection(election: { isOn: boolean }) {
  const wait = async () => {
    if (!election.isOn) return;
    await new Promise<void>((resolve) => void world.clock.after(100, resolve));
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_NO_LEADER', 'nobody leads', details);
  };
  return (proposer: SyncProposer): SyncProposer => ({
    propose: (command) => wait().then(() => proposer.propose(command)),
    read: (query) => wait().then(() => proposer.read(query)),
  });
}

describe('close', () => {
  test('ends a long poll at the peer, and all timers', async () => {
    const eu = await world.site('eu', { peers: [{ site: 'us' }] });
    const us = await world.site('us', { peers: ['eu'] });
    await world.agree();
    await world.clock.advance(1000);
    const now = world.clock.now();
    await world.value(us.engine.close());
    expect(world.clock.now() - now).toBeLessThan(100);
    expect(us.status().state).toBe('stopped');
    await eu.keys().set('a', 1);
    await world.clock.advance(120_000);
    expect(us.get('a')).toBeUndefined();
  });

  test('can be called twice, and before start', async () => {
    const { engine } = await world.unstarted('eu');
    await world.value(Promise.all([engine.close(), engine.close()]));
    await world.value(engine.close());
    const before = world.sites[0]?.machine.siteLog.site;
    await expect(world.value(engine.start())).rejects.toMatchObject({ code: 'ERR_CLOSED' });
    expect(world.sites[0]?.machine.siteLog.site, 'a closed engine writes nothing').toBe(before);
  });

  test('ends a start that waits for a leader', async () => {
    const { engine } = await world.unstarted('eu', { proposer: inElection({ isOn: true }) });
    const started = engine.start();
    started.catch(() => undefined);
    await world.clock.advance(1000);
    await world.value(engine.close(), 1000);
    await expect(started).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  });

  test('during the start leaves nothing behind', async () => {
    for (let steps = 0; steps < 12; steps++) {
      const { engine } = await world.unstarted(`site${steps}`, { peers: ['us'] });
      engine.start().catch(() => undefined);
      for (let step = 0; step < steps; step++) await Promise.resolve();
      await world.value(engine.close());
      expect(world.clock.pendingTimers, `closed after ${steps} steps`).toBe(0);
    }
  });

  test('lets the process exit', async () => {
    const script = `
      import { HttpCarrier } from './src/carriers/index.ts';
      import { KvMachine } from './src/kv/index.ts';
      import { SyncEngine, VersionReceiver } from './src/sync/index.ts';
      const machine = await KvMachine.create({ site: 'eu@1' });
      const context = { index: 1, term: 1, timeMs: 1, machineVersion: 17, random: () => 0 };
      const proposer = {
        propose: async (command) => ({ result: machine.apply(command, context) }),
        read: async (query) => machine.query(query),
      };
      const receivers = [new VersionReceiver({ proposer, machine, namespace: 'shop' })];
      const carrier = new HttpCarrier({ secrets: { us: 'a-secret-that-eu-and-us-share' } });
      const peers = [{ site: 'us' }];
      const engine = new SyncEngine({ proposer, machine, receivers, carrier, peers });
      await engine.start();
      await engine.close();
      console.log('closed');`;
    const args = ['--import', 'tsx', '--input-type=module', '-e', script];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 50_000 });
    expect(stdout).toBe('closed\n');
  });
});

describe('start', () => {
  test('waits for a leader', async () => {
    const election = { isOn: true };
    const { engine, machine } = await world.unstarted('eu', { proposer: inElection(election) });
    let isStarted = false;
    const started = engine.start().then(() => {
      isStarted = true;
    });
    await world.clock.advance(10_000);
    expect(isStarted).toBe(false);
    election.isOn = false;
    await world.value(started);
    expect(machine.siteLog.cluster).toBeDefined();
  });

  test('can be tried again after it gave up waiting for a leader', async () => {
    const election = { isOn: true };
    const { engine } = await world.unstarted('eu', { proposer: inElection(election) });
    const started = world.value(engine.start());
    await expect(started).rejects.toMatchObject({ code: 'ERR_NO_LEADER' });
    election.isOn = false;
    await world.value(engine.start());
  });
});

describe('a peer that is removed', () => {
  test('during a request gets no more requests, and can be added again', async () => {
    const eu = await world.site('eu', { peers: [{ site: 'us' }] });
    const us = await world.site('us', { peers: ['eu'] });
    await world.agree();
    await world.clock.advance(1000);
    us.engine.removePeer('eu');
    expect(us.engine.peers()).toEqual([]);
    const asked = world.lines.asked.length;
    await eu.keys().set('a', 1);
    await us.keys().set('b', 2);
    await world.clock.advance(120_000);
    expect([us.get('a'), world.lines.asked.length]).toEqual([undefined, asked]);
    us.engine.addPeer({ site: 'eu', addresses: ['eu'] });
    await world.clock.until(() => us.get('a') === 1 && eu.get('b') === 2);
  });
});
