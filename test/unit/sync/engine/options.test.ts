// Options that are unknown, missing or wrong, and calls that name a peer which does not exist.
import { KvMachine } from 'coxswain/kv';
import { PullStrategy, PushStrategy, SyncEngine, type SyncEngineOptions } from 'coxswain/sync';
import { afterEach, describe, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

let world = new SyncWorld();
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
  world = new SyncWorld();
});

const machine = await KvMachine.create({ site: 'eu@1' });
const proposer = { propose: async () => undefined, read: async () => undefined };
const planner = (namespace: string) => ({
  namespace,
  plan: async () => undefined,
  renew: async () => undefined,
  makeRoom: async () => false,
});
const right = {
  proposer,
  machine,
  receivers: [planner('shop')],
  carrier: world.lines.carrier('eu'),
} as unknown as SyncEngineOptions;

function refusalOf(call: () => unknown): string {
  try {
    call();
  } catch (error) {
    expect(error).toMatchObject({ code: 'ERR_INVALID_OPTION', outcome: 'not-applied' });
    return (error as Error).message;
  }
  return 'it was accepted';
}

describe('a SyncEngine refuses', () => {
  const peer = { site: 'us' };
  test.each<[string, object, string]>([
    ['an unknown option', { peer: [] }, "'peer'"],
    ['a proposer that cannot read', { proposer: { propose: () => 1 } }, 'proposer'],
    ['no proposer', { proposer: undefined }, 'proposer'],
    ['a machine that is none', { machine: {} }, 'machine'],
    ['no machine', { machine: undefined }, 'machine'],
    ['no receivers', { receivers: undefined }, 'receivers'],
    ['an empty list of receivers', { receivers: [] }, 'receivers'],
    ['two receivers for a namespace', { receivers: [planner('a'), planner('a')] }, 'receivers'],
    ['a receiver that is none', { receivers: [{}] }, 'receivers'],
    ['a receiver that is undefined', { receivers: [undefined] }, 'receivers'],
    ['the namespace of its own notes', { receivers: [planner('.sync')] }, 'receivers'],
    ['a namespace of conflicts', { receivers: [planner('shop.conflicts')] }, 'receivers'],
    ['no carrier', { carrier: undefined }, 'carrier'],
    ['a carrier without `ask`', { carrier: { open: () => 1, close: () => 1 } }, 'carrier'],
    ['a clock that stands still', { clock: { now: () => 0 } }, 'clock'],
    ['a logger that is none', { logger: console.log }, 'logger'],
    ['a seed instead of random numbers', { random: 1 }, 'random'],
    ['peers that are no list', { peers: peer }, 'peers'],
    ['a peer that is only a name', { peers: ['us'] }, 'addPeer'],
    ['a peer without a name', { peers: [{}] }, 'site'],
    ['a peer with an epoch', { peers: [{ site: 'us@1' }] }, 'site'],
    ['the site itself as a peer', { peers: [{ site: 'eu' }] }, "'eu'"],
    ['a peer twice', { peers: [peer, peer] }, "'us'"],
    ['one address that is no list', { peers: [{ ...peer, addresses: 'http://us' }] }, 'addresses'],
    ['an empty address', { peers: [{ ...peer, addresses: [''] }] }, 'addresses'],
    ['an unknown option of a peer', { peers: [{ ...peer, address: 'http://us' }] }, "'address'"],
    ['a strategy that is none', { peers: [{ ...peer, strategies: ['push'] }] }, 'strategies'],
    ['an expiry', { peers: [{ ...peer, expiryMs: 60_000 }] }, 'Remove this option'],
  ])('%s, and names it', (_what, changes, named) => {
    expect(refusalOf(() => new SyncEngine({ ...right, ...changes }))).toContain(named);
  });

  test('options that are no object', () => {
    expect(refusalOf(() => new SyncEngine(undefined as never))).toContain('SyncEngine: options');
  });
});

test.each<[string, () => unknown, string]>([
  ['a size of 0', () => new PushStrategy({ batchSize: 0 }), 'batchSize'],
  ['half a key', () => new PullStrategy({ batchSize: 0.5 }), 'batchSize'],
  ['bytes as text', () => new PushStrategy({ batchBytes: '1 MB' as never }), 'batchBytes'],
  ['a negative number of retries', () => new PullStrategy({ maxRetries: -1 }), 'maxRetries'],
  [
    'the interval of a pull',
    () => new PushStrategy({ pullIntervalMs: 1 } as never),
    'pullInterval',
  ],
  [
    'the interval of a push',
    () => new PullStrategy({ pushIntervalMs: 1 } as never),
    'pushInterval',
  ],
  ['a lag of 0', () => new PullStrategy({ maxLag: 0 }), 'maxLag'],
])('a strategy refuses %s', (_what, create, named) => {
  expect(refusalOf(create)).toContain(named);
});

test('a site without a name cannot start, and the error says where to give it one', async () => {
  const site = await world.unstarted('eu', { machine: await KvMachine.create() });
  const started = world.value(site.engine.start());
  await expect(started).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringContaining("give its KvMachine a 'site'"),
  });
  expect(world.clock.now(), 'it is told at once').toBeLessThan(1000);
});

test('a call about an unknown peer names the peers that there are', async () => {
  const { engine } = await world.site('eu', { peers: ['us', 'ap'] });
  for (const name of ['pause', 'resume', 'removePeer'] as const) {
    expect(refusalOf(() => engine[name]('uk'))).toContain('us, ap');
  }
});
