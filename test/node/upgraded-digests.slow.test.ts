// Digests while members have different versions of the machine: they say nothing then.
import { afterEach, describe, expect, test } from 'vitest';
import { Checked, Diverging } from '../support/cluster/diverging.ts';

/** From version 2 on the same state is kept, and so digested, in another way. */
class Upgraded extends Checked {
  readonly version = 2;

  override digest(): string | Promise<string> {
    return `{ series: {}, applied: ${super.digest()} }`;
  }
}

const upgraded = () => new Upgraded();
let world = new Diverging('abc');

afterEach(() => world.close());

async function upgrade(id: string): Promise<void> {
  await world.settled(world.node(id).close());
  await world.start(id, {}, upgraded);
  await world.clock.until(() => world.leaders().length > 0);
}

describe('a rolling upgrade', () => {
  test('reports no divergence, although the new version has other digests', async () => {
    world = new Diverging('abc');
    await world.startAll();
    for (const id of 'cba') {
      await world.propose(35);
      await upgrade(id);
      // More than three repairs would take, with the old version in force.
      for (let round = 0; round < 6; round++) await world.propose(12);
      expect(world.node(id).status().diverged).toBe(false);
    }
    await world.clock.until(() => world.leader().status().machineVersion === 2);
    await world.propose(45);
    expect([...'abc'].flatMap((id) => world.events(id))).toEqual([]);
    expect(world.faults).toEqual([]);
  });

  test('hides a diverged member only until all have the new version', async () => {
    world = new Diverging('abc');
    await world.startAll();
    await world.propose(25);
    await upgrade('c');
    world.machine('c').flip();
    await world.propose(35);
    expect(world.events('a')).toEqual([]);
    await upgrade('b');
    await upgrade('a');
    await world.clock.until(() => world.leader().status().machineVersion === 2);
    await world.propose(35, 500);
    expect(world.events('c').map(({ repaired }) => repaired)).toEqual([false, true]);
    const [first] = world.states();
    expect(world.states()).toEqual([first, first, first]);
  });
});

test('every member can list all digests where state machines have diverged', async () => {
  world = new Diverging('abc');
  await world.startAll();
  await world.propose(25);
  world.machine('c').flip();
  await world.propose(12);
  for (const id of 'abc') {
    const [event] = world.events(id);
    const { a, b, c } = event?.digests ?? {};
    expect(a).toMatch(/^[0-9a-f]{32}$/);
    expect(b).toBe(a);
    expect(c).toMatch(/^[0-9a-f]{32}$/);
    expect(c).not.toBe(a);
  }
});
