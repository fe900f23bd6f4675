// Commands that their callers have given up leave gaps in an ordered session. Fences close them.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MemberSession } from '../../src/cluster/member/member-session.ts';
import { ORDERED_FLOOR } from '../../src/raft/index.ts';
import { type Node, transportWith, World } from '../support/cluster/nodes.ts';

let world: World;
let follower: Node;
/** While this is set, nothing from the follower arrives. */
let isMute: boolean;

beforeEach(async () => {
  world = new World('abc');
  isMute = false;
  const inner = world.network.transport('b');
  const transport = transportWith(
    inner,
    (to, parts, lane) => isMute || inner.send(to, parts, lane),
  );
  for (const id of 'ac') await world.open(id);
  await world.open('b', { transport });
  await world.elect('a');
  follower = world.node('b');
});

afterEach(async () => {
  await world.close();
  expect(world.faults).toEqual([]);
});

test('after lost frames, a member repeats its commands across all gaps in one round', async () => {
  const session = new MemberSession(follower as never, world.clock, 60_000);
  await world.value(session.propose('first', undefined));
  const sent = vi.spyOn(follower.relay, 'proposeEncoded');
  const impatient = new AbortController();
  isMute = true;
  const calls = Array.from({ length: 50 }, (_, at) => {
    session.propose('given up', { signal: impatient.signal }).catch(() => undefined);
    return session.propose(`kept ${at}`, undefined);
  });
  await world.clock.advance(10);
  impatient.abort();
  isMute = false;
  const results = (await world.value(Promise.all(calls))).map(({ result }) => result);
  expect(results).toEqual(Array.from({ length: 50 }, (_, at) => at + 2));
  expect(sent).toHaveBeenCalledTimes(100 + 50);
});

test('a fence cannot overtake an earlier command of its ordered session', async () => {
  const { relay } = follower;
  const session = await world.value(relay.open({}));
  const nameOf = (at: number) => ({ session, sequence: ORDERED_FLOOR + at, floor: ORDERED_FLOOR });
  const refused = { reason: { code: 'ERR_SEQUENCE_REFUSED' } };
  expect(await world.settled(relay.fence(nameOf(2), {}))).toMatchObject(refused);
  expect(await world.settled(relay.propose(nameOf(3), 'third', {}))).toMatchObject(refused);
  const inOrder = [
    relay.propose(nameOf(1), 'first', {}),
    relay.fence(nameOf(2), {}),
    relay.propose(nameOf(3), 'third', {}),
  ];
  expect(await world.value(Promise.all(inOrder))).toMatchObject([
    { result: 1 },
    undefined,
    { result: 2 },
  ]);
});
