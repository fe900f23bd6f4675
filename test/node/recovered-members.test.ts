// Members that come back, and members that never do.
import { MemoryStorage } from 'coxswain';
import { MemberCleanup, rejoinMember } from 'coxswain/services';
import { afterEach, expect, test } from 'vitest';
import { type Node, World } from '../support/cluster/nodes.ts';

let world: World;
const cleanups: MemberCleanup[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) cleanup.stop();
  await world.close();
});

/** These tests take long, and need few heartbeats. */
const SLOW = {
  heartbeatMs: 200,
  electionTimeoutMs: [1000, 1500],
  checkInvariants: false,
} as const;
const TWENTY = Array.from({ length: 20 }, (_, at) => `${at}`);
const at = (id: string) => ({ id, address: id });

async function start(ids: string): Promise<Node> {
  world = new World(ids);
  for (const id of ids) await world.open(id, SLOW);
  return world.elect(ids.charAt(0));
}

async function stop(id: string): Promise<void> {
  const node = world.node(id);
  world.nodes.delete(id);
  await world.settled(node.close());
}

function votersOf(node: Node): string {
  return node
    .members()
    .committed.voters.map(({ id }) => id)
    .sort()
    .join('');
}

const rejoin = (leader: Node, id: string, options = {}) =>
  world.value(rejoinMember(leader, at(id), { clock: world.clock, ...options }));

test('a member with an emptied store rejoins as a new one that has everything', async () => {
  const leader = await start('abc');
  await world.value(Promise.all(TWENTY.map((text) => leader.propose(text))));
  await stop('c');
  const again = await world.join('c', SLOW);
  await rejoin(leader, 'c');
  expect(votersOf(leader)).toBe('abc');
  expect(again.status().durable).toBeGreaterThanOrEqual(20);
  // It counts: a and c are a majority without b.
  await stop('b');
  await world.value(leader.propose('by two'));
});

test('a member that kept its store only has to catch up, and is waited for', async () => {
  const leader = await start('abc');
  const storage = new MemoryStorage();
  await stop('c');
  await world.value(leader.removeMember('c'));
  await world.join('c', { ...SLOW, storage });
  await rejoin(leader, 'c');
  const { version } = leader.members();
  await stop('c');
  await world.value(Promise.all(TWENTY.map((text) => leader.propose(text))));
  const again = await world.join('c', { ...SLOW, storage });
  await rejoin(leader, 'c');
  expect(leader.members().version).toBe(version);
  expect(again.status().durable).toBeGreaterThanOrEqual(20);
});

test('a process that is no member, or a learner, becomes a voter', async () => {
  const leader = await start('ab');
  await world.join('c', SLOW);
  await rejoin(leader, 'c');
  expect(votersOf(leader)).toBe('abc');
  await world.value(leader.demote('c'));
  await rejoin(leader, 'c');
  expect(votersOf(leader)).toBe('abc');
});

test('a member that does not come up is waited for, and never removed', async () => {
  const leader = await start('abc');
  await stop('c');
  await world.clock.advance(500);
  const { version } = leader.members();
  const result = await world.settled(
    rejoinMember(leader, at('c'), { clock: world.clock, timeoutMs: 2000 }),
  );
  expect(result).toMatchObject({
    reason: { code: 'ERR_TIMEOUT', message: expect.stringContaining('it does not respond') },
  });
  expect(leader.members().version).toBe(version);
});

test('the wait for a member ends with the signal of its caller', async () => {
  const leader = await start('abc');
  await stop('c');
  const caller = new AbortController();
  const options = { clock: world.clock, signal: caller.signal };
  const result = world.settled(rejoinMember(leader, at('c'), options));
  await world.clock.advance(500);
  caller.abort(new Error('enough'));
  const aborted = { code: 'ERR_ABORTED', cause: Error('enough') };
  expect(await result).toMatchObject({ reason: aborted });
});

test('only the leader lets members rejoin', async () => {
  await start('abc');
  const result = await world.settled(rejoinMember(world.node('b'), at('c')));
  expect(result).toMatchObject({ reason: { code: 'ERR_NOT_LEADER', leader: 'a' } });
});

/** Cleans up on every running member, and notes what happens. */
function clean(): string[] {
  const events: string[] = [];
  for (const node of world.nodes.values()) {
    const each = new MemberCleanup({ node, afterMs: 10_000, clock: world.clock });
    each.on('silent', ({ member }) => events.push(`${member.id} is silent`));
    each.on('removed', ({ member }) => events.push(`${member.id} was removed`));
    each.on('failed', ({ error }) => events.push(String(error)));
    each.start();
    cleanups.push(each);
  }
  return events;
}

test('of four voters, one that is gone is removed, and after that nobody', async () => {
  const leader = await start('abcd');
  const events = clean();
  await stop('d');
  await world.clock.advance(20_000);
  expect(events).toEqual(['d is silent', 'd was removed']);
  await stop('c');
  await world.clock.advance(16_000);
  expect(votersOf(leader)).toBe('abc');
});

test('a new leader counts the silence of a voter from when it became the leader', async () => {
  await start('abcd');
  const events = clean();
  await stop('d');
  await world.clock.advance(9000);
  await world.value(world.node('a').transferLeadership('b'));
  await world.clock.advance(9000);
  expect(events).toEqual([]);
  await world.clock.advance(7000);
  expect(events).toEqual(['d is silent', 'd was removed']);
});
