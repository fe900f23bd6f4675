// The two times that a machine is told: log time flows, the time of day follows the leader's clock.
import { type ApplyContext, MemoryStorage } from 'coxswain';
import { afterEach, describe, expect, test } from 'vitest';
import { type Node, type Options, World } from '../support/cluster/nodes.ts';
import { Recorder } from '../support/cluster/recorder.ts';

const HOUR_MS = 3_600_000;

/** Keeps when each command was applied, in both times. */
class Dated extends Recorder {
  readonly version: number;
  readonly times = new Map<string, { timeMs: number; wallMs: number }>();

  constructor(version = 1) {
    super();
    this.version = version;
  }

  override apply(command: string, context: ApplyContext): number | Promise<number> {
    const { timeMs, wallMs = Number.NaN } = context;
    this.times.set(command, { timeMs, wallMs });
    return super.apply(command, context);
  }
}

let world = new World('abc');
let machines = new Map<string, Dated>();
let storages = new Map<string, MemoryStorage>();
/** By how much the clocks of all members are ahead. */
let aheadMs = 0;
/** The members whose clocks have not been set yet. */
const late = new Set<string>();
/** By how much the clocks of single members are wrong. */
const errors = new Map<string, number>();

afterEach(() => world.close());

async function run(id: string, more: Partial<Options> = {}, version = 1): Promise<Node> {
  await world.settled(world.nodes.get(id)?.close() ?? Promise.resolve());
  const stateMachine = new Dated(version);
  machines.set(id, stateMachine);
  const storage = storages.get(id) ?? new MemoryStorage();
  storages.set(id, storage);
  const clock = {
    now: () => world.clock.now(),
    wallMs: () => world.clock.wallMs() + (late.has(id) ? 0 : aheadMs) + (errors.get(id) ?? 0),
    after: (delayMs: number, callback: () => void) => world.clock.after(delayMs, callback),
    soon: (callback: () => void) => world.clock.soon(callback),
  };
  return world.open(id, { stateMachine, storage, clock, ...more });
}

async function start(ids: string, version = 1): Promise<void> {
  world = new World(ids);
  machines = new Map();
  storages = new Map();
  aheadMs = 0;
  for (const id of ids) await run(id, {}, version);
  await leader();
}

async function leader(): Promise<Node> {
  const find = () => [...world.nodes.values()].find((node) => node.status().role === 'leader');
  await world.clock.until(() => find() !== undefined);
  return find() as Node;
}

/** How far the two times were from the right one when the command was taken, on every member. */
async function propose(command: string): Promise<{ logMs: number; wallMs: number }> {
  const rightMs = world.clock.wallMs();
  const node = await leader();
  await world.value(node.propose(command));
  await world.clock.until(() => [...machines.values()].every(({ times }) => times.has(command)));
  const [first, ...others] = [...machines.values()].map(({ times }) => times.get(command));
  for (const other of others) expect(other).toEqual(first);
  const { timeMs = Number.NaN, wallMs = Number.NaN } = first ?? {};
  return { logMs: timeMs - rightMs, wallMs: wallMs - rightMs };
}

/** Log time stays where a start with clocks an hour ahead has left it; the time of day does not. */
async function setBack(): Promise<void> {
  aheadMs = HOUR_MS;
  for (const id of world.ids) await run(id, {}, machines.get(id)?.version);
  expect((await propose('ahead')).wallMs).toBeGreaterThan(HOUR_MS - 100);
  aheadMs = 0;
  await world.clock.advance(2000);
}

const about = (ms: number) => (found: number) => Math.abs(found - ms) < 2000;

describe('the time of day', () => {
  test.each([
    ['a', 1],
    ['a', 2],
    ['abc', 1],
    ['abc', 2],
  ])('is right after a clock was put back: members %s, machine %i', async (ids, version) => {
    await start(ids, version);
    await setBack();
    const { logMs, wallMs } = await propose('today');
    expect(logMs).toSatisfy(about(HOUR_MS));
    expect(Math.abs(wallMs)).toBeLessThanOrEqual(1000);
  });

  test('costs no entry while clocks are right', async () => {
    await start('abc');
    await propose('first');
    const { last } = (await leader()).status();
    for (const name of ['second', 'third']) {
      await world.clock.advance(60_000);
      await propose(name);
    }
    expect((await leader()).status().last).toBe(last + 2);
  });

  test('is logged once for each change, and an idle cluster does not log the drift', async () => {
    await start('abc');
    await setBack();
    await propose('first');
    const { last } = (await leader()).status();
    await world.clock.advance(5000);
    expect((await leader()).status().last).toBe(last);
    await propose('second');
    await propose('third');
    expect((await leader()).status().last).toBeLessThanOrEqual(last + 3);
  });

  test('survives a snapshot, and restarts', async () => {
    await start('abc');
    await setBack();
    await propose('first');
    for (const node of world.nodes.values()) await world.value(node.takeSnapshot());
    const others = [...world.nodes.keys()].filter(
      (id) => world.node(id).status().role !== 'leader',
    );
    for (const id of others) await run(id);
    for (const machine of machines.values()) machine.times.clear();
    expect(Math.abs((await propose('after that')).wallMs)).toBeLessThanOrEqual(1000);
    for (const id of 'abc') await run(id);
    for (const machine of machines.values()) machine.times.clear();
    expect(Math.abs((await propose('after all of them')).wallMs)).toBeLessThanOrEqual(1000);
  });
});

describe('log time', () => {
  const restartAll = async (downMs = 0) => {
    for (const node of world.nodes.values()) await world.settled(node.close());
    await world.clock.advance(downMs);
    for (const id of world.ids) await run(id);
  };

  test('does not follow clocks that are set ahead one after another, under load', async () => {
    await start('abc');
    for (const id of 'abc') late.add(id);
    aheadMs = 3 * HOUR_MS;
    const first = (await leader()).id;
    for (const id of [...world.ids.filter((each) => each !== first), first]) {
      late.delete(id);
      await world.clock.advance(1000);
      expect((await propose(id)).logMs).toSatisfy(about(0));
    }
  });

  test.each([
    ['a', 'nothing'],
    ['abc', 'nothing'],
    ['a', 'commands'],
    ['a', 'a snapshot'],
  ])('ignores such a step after a restart too: members %s, then %s', async (ids, then) => {
    await start(ids);
    await propose('before');
    aheadMs = 3 * HOUR_MS;
    await world.clock.advance(3000);
    // These have the size of the entry with the offset.
    for (const n of then === 'nothing' ? [] : [1, 2]) await propose(`${n}`.repeat(15));
    if (then === 'a snapshot') await world.value(world.node('a').takeSnapshot());
    await restartAll(HOUR_MS);
    expect((await propose('after')).logMs).toSatisfy(about(0));
  });

  test.each([
    ['abc', 'in 1970', -400_000 * HOUR_MS],
    ['abc', 'behind, but after the last entry', -70_000],
    ['a', 'in 1970', -400_000 * HOUR_MS],
  ])('keeps the idle time of %s if a host boots with its clock %s', async (ids, _, errorMs) => {
    await start(ids);
    await propose('before');
    const first = await leader();
    const id = world.ids.find((each) => each !== first.id) ?? first.id;
    await world.clock.advance(80_000);
    errors.set(id, errorMs);
    await run(id);
    await world.clock.advance(1000);
    errors.clear();
    await world.clock.advance(3000);
    if (id !== first.id) await world.value(first.transferLeadership(id));
    expect((await propose('after')).logMs).toSatisfy(about(0));
  });

  test.each([
    ['a', [30_000]],
    ['abc', [5000]],
    ['abc', [59_000]],
    ['abc', [HOUR_MS, 30_000]],
    ['abc', [30_000, -30_000]],
  ])('goes on evenly when %s restart, idle since clock steps of %j ms', async (ids, steps) => {
    await start(ids);
    await propose('before');
    for (const stepMs of steps) {
      aheadMs += stepMs;
      await world.clock.advance(3000);
    }
    for (let round = 0; round < 2; round++) {
      await restartAll(10_000);
      await world.clock.advance(3000);
    }
    expect((await propose('after')).logMs).toSatisfy(about(0));
  });

  test('is late by at most a small step back after a restart', async () => {
    await start('abc');
    await propose('before');
    aheadMs = -30_000;
    await world.clock.advance(3000);
    await restartAll(60_000);
    expect((await propose('after')).logMs).toSatisfy(about(-30_000));
  });

  test('keeps its offset over a boot in 1970', async () => {
    await start('a');
    await propose('before');
    aheadMs = 3 * HOUR_MS;
    await world.clock.advance(3000);
    errors.set('a', -400_000 * HOUR_MS);
    await run('a');
    await world.clock.advance(3000);
    errors.clear();
    await world.clock.advance(3000);
    // No clock could measure the three idle seconds before the boot.
    expect((await propose('after')).logMs).toSatisfy(about(-1500));
  });

  test('keeps its offset over terms that end after their first entry', async () => {
    await start('abc');
    world.network.delayMs = [2, 2];
    await propose('before');
    aheadMs = 3 * HOUR_MS;
    for (let gapMs = 0; gapMs <= 12; gapMs += 2) {
      await world.clock.advance(3000);
      void (await leader()).close({ transfer: true });
      await world.clock.advance(gapMs);
      for (const node of world.nodes.values()) void node.close();
      await restartAll();
    }
    expect((await propose('after')).logMs).toSatisfy(about(0));
  });

  test('counts downtime while it is ahead of the clocks', async () => {
    await start('abc');
    await setBack();
    await restartAll(HOUR_MS / 2);
    expect((await propose('later')).logMs).toSatisfy(about(HOUR_MS));
  });
});
