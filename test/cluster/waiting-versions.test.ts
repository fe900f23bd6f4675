// While a new version of the state machine waits, the members that lack it are named.
import { createMemoryCluster, defineMachine, replayMachine } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, expect, test } from 'vitest';
import { ClusterMachine } from '../../src/machines/hosting/core/cluster-machine.ts';
import { Checked, Diverging } from '../support/cluster/diverging.ts';
import { recordingLogger } from '../support/open-cluster/members.ts';

class Upgraded extends Checked {
  readonly version = 2;
}

let world = new Diverging('abc');

afterEach(() => world.close());

/** Starts the members in `running`, of which those in `upgraded` have version 2. `a` leads. */
async function begin(upgraded: string, running = 'abc', all = running): Promise<readonly string[]> {
  const { lines, logger } = recordingLogger();
  const options = { logger, heartbeatMs: 70, checkInvariants: false };
  world = new Diverging(all);
  for (const id of running) {
    await world.start(id, options, () => (upgraded.includes(id) ? new Upgraded() : new Checked()));
  }
  await world.elect('a');
  return lines;
}

const waitingOn = (id: string) => world.node(id).metrics().health.waitingVersions;
const warnings = (lines: readonly string[]) =>
  lines.flatMap((line) => line.match(/^version[^.]+/) ?? []);

test('the leader and an upgraded follower name the old member, until it is upgraded', async () => {
  const lines = await begin('ab');
  await world.clock.advance(3000);
  for (const id of 'ab') {
    expect(waitingOn(id)).toEqual([{ machine: 'world', version: 2, lacking: ['c'] }]);
  }
  expect(warnings(lines)).toEqual(['version 2 of the state machine waits for c']);
  await world.stop('c');
  await world.start('c', {}, () => new Upgraded());
  await world.clock.advance(500);
  expect([...'abc'].map(waitingOn)).toEqual([undefined, undefined, undefined]);
});

test('a leader with the old version names itself too', async () => {
  const lines = await begin('c');
  await world.clock.advance(2000);
  for (const id of 'ac') expect(waitingOn(id)).toMatchObject([{ version: 2, lacking: ['a', 'b'] }]);
  expect(warnings(lines).at(-1)).toBe('version 2 of the state machine waits for a, b');
});

test('a new cluster names nobody while its members start one after another', async () => {
  const lines = await begin('abde', 'abde', 'abcde');
  expect([...'ab'].map(waitingOn)).toEqual([undefined, undefined]);
  await world.clock.advance(3000);
  await world.start('c', {}, () => new Upgraded());
  await world.clock.advance(2000);
  expect(world.node('a').status().machineVersion).toBe(2);
  expect(warnings(lines)).toEqual([]);
});

test('a member that stays down is named in the health, and after a minute in the log', async () => {
  const lines = await begin('abde', 'abde', 'abcde');
  await world.clock.advance(2000);
  expect(waitingOn('a')).toMatchObject([{ lacking: ['c'] }]);
  expect(warnings(lines)).toEqual([]);
  await world.clock.advance(60_000);
  expect(warnings(lines)).toEqual(['version 2 of the state machine waits for c']);
});

test('the machine of openCluster waits under the name of the keys', async () => {
  const { lines, logger } = recordingLogger();
  world = new Diverging('ab');
  const Idle = defineMachine({ state: () => ({}), commands: {} });
  const stateMachine = new ClusterMachine(await KvMachine.create(), new Map([['idle', Idle]]));
  await world.open('a', { logger, stateMachine: stateMachine as never });
  await world.open('b');
  await world.elect('a');
  await world.clock.advance(300);
  const { version } = stateMachine;
  expect(waitingOn('a')).toEqual([{ machine: 'keys', version, lacking: ['b'] }]);
  expect(warnings(lines)).toEqual([`version ${version} of the keys waits for b`]);
});

test('the error of a command or a query that needs the version names the old member', async () => {
  const first = { state: () => ({}), commands: { old: () => 0 } };
  const Old = defineMachine(first);
  const later = { since: 2, run: () => 0 };
  const New = defineMachine({
    ...first,
    previous: Old,
    commands: { ...first.commands, reset: later },
    queries: { resets: later },
  });
  const clock = new ManualClock();
  await using cluster = await createMemoryCluster({
    stateMachine: (id) => replayMachine(id === 'c' ? Old : New),
    clock,
  });
  await clock.advance(2000);
  const calls = New.on(cluster.node('b'));
  const errors = Promise.all([calls.reset(), calls.resets()].map((call) => call.catch((e) => e)));
  await clock.advance(100);
  for (const error of await errors) {
    expect(error).toMatchObject({ code: 'ERR_VERSION_UNSUPPORTED', outcome: 'not-applied' });
    expect(error.message).toMatch(/needs version 2.*It waits for c$/);
  }
  const closing = cluster.close();
  await clock.advance(100);
  await closing;
});

test('a call that has waited in vain for its version is refused without a proposal', async () => {
  const clock = new ManualClock();
  const commands = { cancel: { since: 2, run: () => true } };
  const Orders = defineMachine({ previous: 1, state: () => ({}), commands });
  const machine = Orders.create();
  const proposed = [];
  const read = async (query) => machine.query(query);
  const orders = Orders.on({ clock, read, propose: async (call) => void proposed.push(call) });
  await expect(clock.run(orders.cancel(undefined, { timeoutMs: 1000 }))).rejects.toMatchObject({
    code: 'ERR_VERSION_UNSUPPORTED',
    outcome: 'not-applied',
    retryable: true,
    message: expect.stringContaining('needs version 2'),
  });
  expect(proposed).toEqual([]);
});
