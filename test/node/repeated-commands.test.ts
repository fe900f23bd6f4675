// A slow cluster gets a command of a session several times, and logs it once.
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type Node, transportWith, World } from '../support/cluster/nodes.ts';

const WAIT = { timeoutMs: 5000 };

let world: World;
let leader: Node;
let session: number;
/** While this is set, the leader's entries do not arrive, but its heartbeats do. */
let isSlow: boolean;

beforeEach(async () => {
  world = new World('abc');
  isSlow = false;
  const inner = world.network.transport('a');
  const transport = transportWith(
    inner,
    (to, parts, lane) => (isSlow && lane === 'entries') || inner.send(to, parts, lane),
  );
  await world.open('a', { transport });
  for (const id of 'bc') await world.open(id);
  leader = await world.elect('a');
  session = await world.value(leader.relay.open(WAIT));
});

afterEach(async () => {
  await world.close();
  expect(world.faults).toEqual([]);
});

function send(id: string, sequence: number, command: string, wait = WAIT) {
  return world.node(id).relay.propose({ session, sequence, floor: 0 }, command, wait);
}

describe('a repeated command of a session', () => {
  test('waits for the entry of an attempt that has timed out, through any member', async () => {
    const index = leader.status().last + 1;
    isSlow = true;
    const first = send('a', 1, 'x', { timeoutMs: 50 });
    const other = send('a', 2, 'y');
    expect(await world.settled(first)).toMatchObject({ reason: { code: 'ERR_TIMEOUT' } });
    const repeats = [send('a', 1, 'x'), send('b', 1, 'x')];
    await world.clock.advance(1000);
    expect(leader.status()).toMatchObject({ last: index + 1, commit: index - 1, waiting: 0 });
    isSlow = false;
    expect(await world.value(Promise.all([...repeats, other]))).toMatchObject([
      { index, result: 1 },
      { index, result: 1 },
      { index: index + 1, result: 2 },
    ]);
    expect(leader.status()).toMatchObject({ last: index + 1, waiting: 0 });
  });

  test('gets the kept result without a new entry once it is applied', async () => {
    const first = await world.value(send('a', 1, 'x'));
    const repeats = [send('a', 1, 'x'), send('b', 1, 'x')];
    expect(await world.value(Promise.all(repeats))).toEqual([first, first]);
    expect(leader.status()).toMatchObject({ last: first.index, waiting: 0 });
  });

  test('is refused if it has other bytes, before and after the first one is applied', async () => {
    const refused = { reason: { code: 'ERR_SEQUENCE_REFUSED' } };
    isSlow = true;
    const first = send('a', 1, 'x');
    await world.clock.advance(10);
    const early = send('a', 1, 'other');
    await world.clock.advance(10);
    isSlow = false;
    expect(await world.settled(early)).toMatchObject(refused);
    await world.value(first);
    expect(await world.settled(send('a', 1, 'other'))).toMatchObject(refused);
  });

  test('is applied once by the next leader if the entry that it waits for is lost', async () => {
    isSlow = true;
    const first = send('a', 1, 'x');
    await world.clock.advance(10);
    const repeat = send('a', 1, 'x');
    await world.clock.advance(10);
    world.network.isolate('a');
    await world.clock.advance(1000);
    await world.value(world.node('b').propose('between'));
    isSlow = false;
    world.network.heal();
    const results = await world.value(Promise.all([first, repeat]));
    expect(results).toMatchObject([{ result: 2 }, { result: 2 }]);
    expect(await world.value(leader.read(undefined))).toEqual(['between', 'x']);
  });

  test('is not confused with a command that a later one has overtaken', async () => {
    isSlow = true;
    const later = send('a', 2, 'x');
    await world.clock.advance(10);
    const earlier = send('a', 1, 'x');
    await world.clock.advance(10);
    isSlow = false;
    const results = await world.value(Promise.all([later, earlier]));
    expect(results).toMatchObject([{ result: 1 }, { result: 2 }]);
  });
});
