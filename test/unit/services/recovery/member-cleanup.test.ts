// Automatic removal of voters: above all, when nobody must be removed.
import { MemberCleanup } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';

const follower = (id: string, silentMs = 50, changes = {}) => ({
  id,
  silentMs,
  match: 100,
  mode: 'replicate',
  stranger: false,
  ...changes,
});
const GONE = 700_000;

/** A leader that sees these followers. */
function setUp(followers, { members = {}, status = {}, ...options } = {}) {
  const clock = new ManualClock();
  const removed: unknown[] = [];
  const events: string[] = [];
  const voters = ['a', ...followers.map(({ id }) => id)].map((id) => ({ id, address: id }));
  const effective = { version: 7, voters, learners: [], joining: [], outgoing: [], ...members };
  const node = {
    status: () => ({ role: 'leader', commit: 100, followers, ...status }),
    members: () => ({ committed: { ...effective, version: 7 }, effective, version: 7 }),
    removeMember: async (id, { ifVersion }) => void removed.push(id, ifVersion),
  };
  const cleanup = new MemberCleanup({ node, clock, ...options });
  for (const event of ['silent', 'removed', 'failed']) cleanup.on(event, () => events.push(event));
  cleanup.start();
  return { cleanup, clock, events, node, removed };
}

const GOOD = [follower('b'), follower('c'), follower('d', GONE)];

test('a voter that was silent for ten minutes is removed from this membership', async () => {
  const { cleanup, clock, removed } = setUp(GOOD);
  await clock.advance(10_000);
  expect(removed).toEqual(['d', 7]);
  cleanup.stop();
  expect(clock.pendingTimers).toBe(0);
});

test.each([
  ['another one is away as well', [follower('b'), follower('c', 6000), follower('d', GONE)]],
  ['another one has not caught up', [follower('b'), follower('c', 0, { match: 99 }), GOOD[2]]],
  [
    'another one has lost its store',
    [follower('b'), follower('c', 0, { stranger: true }), GOOD[2]],
  ],
  ['only three voters are left', [follower('b'), follower('d', GONE)]],
  ['it was silent for a shorter time', [follower('b'), follower('c'), follower('d', 599_000)]],
  ['members are being changed', GOOD, { members: { outgoing: [{ id: 'x', address: 'x' }] } }],
  ['a change is not committed', GOOD, { members: { version: 8 } }],
  ['this member does not lead', GOOD, { status: { role: 'follower', followers: [] } }],
  ['minVoters is higher', GOOD, { minVoters: 4 }],
])('no voter is removed while %s', async (_, followers, options = {}) => {
  const { clock, events, removed } = setUp(followers, options);
  await clock.advance(60_000);
  expect([removed, events]).toEqual([[], []]);
});

test('a dry run reports a silent voter once, and leaves it in', async () => {
  const { clock, events, removed } = setUp(GOOD, { dryRun: true });
  await clock.advance(60_000);
  expect([removed, events]).toEqual([[], ['silent']]);
});

test('a removal that fails is reported, and tried again', async () => {
  const { clock, events, node } = setUp(GOOD);
  node.removeMember = () => Promise.reject(new Error('busy'));
  await clock.advance(15_000);
  expect(events).toEqual(['silent', 'failed', 'failed']);
});

test('a removal that takes long is not begun twice', async () => {
  const { clock, events, node } = setUp(GOOD);
  let calls = 0;
  node.removeMember = () => {
    calls += 1;
    return new Promise(() => undefined);
  };
  await clock.advance(60_000);
  expect([calls, events]).toEqual([1, ['silent']]);
});

test.each([
  [{}, 'MemberCleanup: node is undefined'],
  [{ afterMs: 60 }, 'afterMs is 60; accepted: a whole number from 10000'],
  [{ after: 60 }, "there is no option 'after'"],
])('new MemberCleanup(%j) names the wrong option', (options, message) => {
  expect(() => new MemberCleanup(options)).toThrow(message);
});
