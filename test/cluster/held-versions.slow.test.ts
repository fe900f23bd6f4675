// With `holdVersions`, a release can be rolled back until an operator activates it.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { withKeysVersion } from '../support/cluster/earlier-keys.ts';
import { operated } from '../support/cluster/operated.ts';

const parts = { state: () => ({ sum: 0 }), commands: { pay: (it) => ++it.sum } };
const Euros = defineMachine(parts);
const centsWith = (migrate) => defineMachine({ ...parts, previous: Euros, migrate });
const Cents = centsWith(({ sum }) => ({ sum: sum * 100 }));
const totalOf = (version) => () => ({
  version,
  apply: (_, { machineVersion }) => machineVersion,
  snapshot: () => new Uint8Array(1),
  async restore() {},
});
const HOLD = { holdVersions: true };
const held = (machine, version) => ({ machine, version, lacking: [], isHeld: true });

test.each([1, 3])('%i members hold a release, go back, and then activate it', async (size) => {
  const [old, next] = [
    { till: Euros, total: totalOf(1) },
    { till: Cents, total: totalOf(2) },
  ];
  const { at, clock, deploy, health, run, steps } = await operated(old, { size, ...HOLD });
  const ids = 'abc'.slice(0, size);
  const versionOfTotal = async () => (await run(at('a').machines.total.propose(1))).result;
  expect(await run(at('a').machines.till.pay())).toBe(1);
  expect(at('a').node.status().machineVersion).toBe(18);
  await deploy(ids, next);
  await clock.advance(60_000);
  expect(health('a').waitingVersions).toEqual([held('till', 2), held('total', 2)]);
  expect([await run(at('a').machines.till.pay()), await versionOfTotal()]).toEqual([2, 1]);
  await deploy(ids, old);
  expect(await run(steps('a').activate())).toEqual([]);
  await deploy(ids, next);
  expect(await run(steps('a').activate())).toMatchObject([
    { machine: 'till' },
    { machine: 'total' },
  ]);
  await clock.advance(8000);
  expect([await run(at('a').machines.till.pay()), await versionOfTotal()]).toEqual([201, 2]);
  expect(health('a').waitingVersions).toBeUndefined();
});

test('an activation is refused while a member lacks the release, or is down', async () => {
  const { clock, deploy, failureOf, health, run, steps, world } = await operated(
    { till: Euros },
    HOLD,
  );
  await deploy('ab', { till: Cents });
  for (const id of 'ac')
    expect((await failureOf(steps(id).activate())).message).toContain('for c.');
  await deploy('c', { till: Cents });
  await run(world.stop('b'));
  await clock.advance(4000);
  expect((await failureOf(steps('a').activate())).message).toContain('for b.');
  await deploy('b', { till: Cents });
  expect(health('a').waitingVersions).toEqual([held('till', 2)]);
});

test('an activation does not count for a build that is deployed later', async () => {
  const { at, clock, deploy, health, lines, run, steps } = await operated({ till: Euros }, HOLD);
  const Broken = centsWith(() => {
    throw new Error('a bug');
  });
  await deploy('abc', { till: Broken });
  await run(steps('a').activate());
  await clock.advance(5000);
  expect(lines.join()).toContain('a bug');
  await deploy('abc', { till: Cents }, { emptyDisk: true });
  await clock.advance(30_000);
  expect(health('b').waitingVersions).toEqual([held('till', 2)]);
  expect(await run(at('a').machines.till.pay())).toBe(1);
});

test('a new machine waits only if it could not leave again', async () => {
  const { at, deploy, failureOf, health, run } = await operated({}, HOLD);
  await deploy('abc', { till: Euros, total: totalOf(1) });
  expect(await run(at('a').machines.till.pay())).toBe(1);
  expect(health('a').waitingVersions).toEqual([held('total', 1)]);
  expect((await failureOf(at('a').machines.total.propose(1))).message).toContain('activate');
});

test('the keys stay at version 17, and so no machine is added, until the activation', async () => {
  const cluster = await withKeysVersion(17, () => operated({}, HOLD));
  const { at, clock, deploy, health, run, steps } = cluster;
  await deploy('ab', {});
  expect(health('a').waitingVersions).toEqual([{ ...held('keys', 18), lacking: ['c'] }]);
  await deploy('cab', { till: Euros });
  await clock.advance(60_000);
  expect(at('a').node.status().machineVersion).toBe(17);
  expect(health('b').waitingVersions).toEqual([held('keys', 18), held('till', 1)]);
  await run(steps('b').activate());
  await clock.advance(4000);
  for (const id of 'abc') expect(at(id).node.status().machineVersion).toBe(18);
  expect(await run(at('a').machines.till.pay())).toBe(1);
});

test('a call that needs the held version of the keys names the hold', async () => {
  const cluster = await withKeysVersion(17, () => operated({ till: Euros }, HOLD));
  await cluster.deploy('abc', { till: Euros });
  const paying = cluster.at('a').machines.till.pay(undefined, { idempotencyKey: 'k' });
  expect((await cluster.failureOf(paying)).message).toContain('coxswain activate');
});

test('a first member that joins late holds nothing', async () => {
  const { clock, deploy, run, world, at } = await operated({ till: Euros }, HOLD);
  await deploy('c', { till: Euros }, { emptyDisk: true });
  await clock.advance(1000);
  expect(world.running.get('c').backend.member.machine.release.hold.isOn).toBe(false);
  expect(await run(at('c').machines.till.pay())).toBe(1);
});
