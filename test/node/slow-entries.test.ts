// A leader hands over because of a slow entry only to a member that is faster.
import { afterEach, expect, test } from 'vitest';
import { World } from '../support/cluster/nodes.ts';

let world: World;
afterEach(() => world.close());

async function leaderAfter(delays: Record<string, number>) {
  world = new World('abc');
  for (const [id, ms] of Object.entries(delays)) {
    const apply = () => new Promise<number>((done) => world.clock.after(ms, () => done(0)));
    await world.open(id, { stateMachine: { apply, snapshot: () => Buffer.of(), restore() {} } });
  }
  const leader = await world.elect('a');
  await world.clock.advance(100);
  const { term } = leader.status();
  await world.value(leader.propose('slow'));
  await world.clock.advance(1000);
  return { leads: leader.status().role === 'leader', elections: leader.status().term - term };
}

test('a leader stays if an entry is equally slow on every member', async () => {
  expect(await leaderAfter({ a: 5000, b: 5000, c: 5000 })).toEqual({ leads: true, elections: 0 });
});

test('a leader hands over if another member applies its slow entry quickly', async () => {
  expect(await leaderAfter({ a: 5000, b: 5000, c: 10 })).toEqual({ leads: false, elections: 1 });
});
