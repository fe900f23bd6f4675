// A caller on a follower gets a result that no frame can carry.
import { afterEach, expect, test } from 'vitest';
import { slowEntries, transportWith, World } from '../support/cluster/nodes.ts';
import { Recorder } from '../support/cluster/recorder.ts';

const FRAME_BYTES = 65_536;
const limits = { maxCommandBytes: 12_000, maxAppendBytes: 12_000 };

let world: World;
afterEach(() => world.close());

/** Each result is the same list, which the next command changes. */
function machineOf(bytes: number, delayMs: number) {
  const state = ['x'.repeat(bytes), 0];
  const apply = () => {
    state[1] = Number(state[1]) + 1;
    return state;
  };
  const later = () => new Promise<void>((go) => world.clock.after(delayMs, go)).then(apply);
  return Object.assign(new Recorder(), { apply: (delayMs > 0 ? later : apply) as never });
}

/** `a` leads. Returns its follower `b`. */
async function start({ bytes = 2 * FRAME_BYTES, leaderMs = 0, followerMs = 0, wrap = (t) => t }) {
  world = new World('abc', FRAME_BYTES);
  const transport = wrap(world.network.transport('a'));
  await world.open('a', { stateMachine: machineOf(bytes, leaderMs), limits, transport });
  for (const id of 'bc')
    await world.open(id, { stateMachine: machineOf(bytes, followerMs), limits });
  await world.elect('a');
  await world.clock.advance(50);
  return world.node('b');
}

const brief = ({ result }) => [result[0].length, result[1]];

test.each([
  ['before', { leaderMs: 40 }],
  ['after', { followerMs: 40 }],
])('a follower that applies %s its leader returns the result of each call', async (_, delays) => {
  const follower = await start(delays);
  const other = world.node('c').propose('same');
  await world.clock.advance(5);
  const calls = [other, follower.propose('same'), follower.propose('same')];
  const answers = await world.value(Promise.all(calls));
  expect(answers.map(brief)).toEqual([1, 2, 3].map((count) => [2 * FRAME_BYTES, count]));
});

test('a session on a follower gets a result that is longer than a frame', async () => {
  const follower = await start({ wrap: (inner) => slowEntries(inner, world.clock, () => 5) });
  const session = await world.value(follower.openSession());
  const answers = await world.value(Promise.all([session.propose('x'), session.propose('x')]));
  expect(answers.map(brief)).toEqual([1, 2].map((count) => [2 * FRAME_BYTES, count]));
});

test("a follower gets a result that the leader's transport has no room for", async () => {
  const wrap = (inner) =>
    transportWith(inner, (to, parts, lane) => {
      return Buffer.concat(parts).length < 20_000 && inner.send(to, parts, lane);
    });
  const follower = await start({ bytes: 30_000, wrap });
  expect(brief(await world.value(follower.propose('x')))).toEqual([30_000, 1]);
});

test('a call that waits for its own result fails when its member closes', async () => {
  const follower = await start({ followerMs: 5000 });
  const call = follower.propose('x', { timeoutMs: 50_000 }).catch((error) => error);
  await world.clock.advance(100);
  await world.value(follower.close());
  expect(await call).toMatchObject({ code: 'ERR_CLOSED', outcome: 'unknown' });
});
