// What arriving bytes count for, what is sent again, and who takes over, on slow or long links.
import { expect, test } from 'vitest';
import { heirOf, leaseUntil } from '../../../src/raft/index.ts';
import {
  appendOf,
  heartbeatAck,
  keepAlive,
  progress,
  settledLeader,
  TestMember,
} from '../../support/raft/member.ts';
import { BYTES, SnapshotLine } from '../../support/raft/snapshot-line.ts';

/** Lets five election timeouts pass, and returns the effects of that time. */
function endure(member: TestMember, hear: () => unknown) {
  return Array.from({ length: 100 }, () => {
    member.pass(10);
    hear();
    return [...member.effects, ...member.step({ type: 'timeout' })];
  }).flat();
}

function follower() {
  const member = new TestMember({ id: 'b', term: 1 });
  member.receive('a', ...appendOf({ term: 1 }));
  return member;
}

const arriving = (member: TestMember, from: string) => member.step({ type: 'arriving', from });

test.each([
  ['its leader', 'a', 'follower'],
  ['another member', 'c', 'pre-candidate'],
])('a follower that gets only bytes from %s (%s) ends as a %s', (_, from, role) => {
  const member = follower();
  endure(member, () => arriving(member, from));
  expect(member.state.role).toBe(role);
});

test('arriving bytes do not call off the replacement of a leader that is gone', () => {
  const member = follower();
  member.step({ type: 'peer-gone', id: 'a' });
  arriving(member, 'a');
  member.step({ type: 'timeout' });
  expect(member.state.role).toBe('pre-candidate');
});

test.each(['sees', 'is told of'])(
  'a leader that %s arriving bytes stays, without a lease, a read or a commit',
  (how) => {
    const [leader, other] = [settledLeader(), follower()];
    keepAlive(leader, 20, 'b');
    expect(leaseUntil(leader.state)).toBeGreaterThan(leader.now);
    arriving(other, 'a');
    const { message } = other.only('append-ack');
    leader.propose(10);
    leader.writeAll();
    leader.step({ type: 'read', upTo: 1 });
    const effects = endure(leader, () =>
      how === 'sees' ? arriving(leader, 'b') : leader.receive('b', message),
    );
    expect(leader.state).toMatchObject({ role: 'leader', commit: 1 });
    expect(leaseUntil(leader.state)).toBeLessThan(leader.now);
    expect(effects.filter(({ type }) => type === 'read-index')).toEqual([]);
  },
);

test('bytes from an unknown store keep no leader in office', () => {
  const leader = settledLeader();
  leader.receiveAs(999_998, 'b', heartbeatAck(leader, 'b'));
  endure(leader, () => arriving(leader, 'b'));
  expect(leader.state.role).not.toBe('leader');
});

function suspectingLeader(bytes: number) {
  const leader = settledLeader();
  leader.propose(bytes);
  const lacking = heartbeatAck(leader, 'b', { sent: 2, received: 1, match: 1 });
  leader.receive('b', lacking);
  leader.receive('b', lacking);
  return leader;
}

test('a long entry that seems lost is sent again only after a refusal', () => {
  const leader = suspectingLeader(500);
  expect(leader.only('append').message).toMatchObject({ prevIndex: 2, from: 3, until: 3 });
  const { stream } = progress(leader, 'b');
  leader.receive('b', {
    type: 'append-reject',
    term: 1,
    stream,
    prevIndex: 2,
    hintIndex: 1,
    hintTerm: 1,
  });
  expect(leader.only('append').message).toMatchObject({ from: 2, until: 3 });
});

test('a short entry that seems lost is sent again without a question', () => {
  expect(suspectingLeader(1).only('append').message).toMatchObject({ from: 2, until: 3 });
});

test.each(['bc', 'cb'])(
  'the successor is the first to answer the latest round: %s',
  ([near, far]) => {
    const leader = settledLeader();
    keepAlive(leader, 10, near);
    leader.pass(5);
    leader.receive(far, heartbeatAck(leader, far));
    expect(heirOf(leader.state)).toBe(near);
    keepAlive(leader, 10, far);
    expect(heirOf(leader.state)).toBe(far);
  },
);

function sendSnapshot(leaderBytes: number, followerBytes: number) {
  const [leader, follower] = [leaderBytes, followerBytes].map((maxInflightBytes) => ({
    maxInflightBytes,
  }));
  const line = new SnapshotLine({ bulkMs: 75, leader, follower });
  const simulatedMs = line.run(60_000);
  expect([line.isDone, line.bytesSent]).toEqual([true, BYTES]);
  return simulatedMs;
}

test('the window of a snapshot widens only if both sides allow that', () => {
  const narrowMs = sendSnapshot(0, 0);
  expect([sendSnapshot(3200, 0), sendSnapshot(0, 3200)]).toEqual([narrowMs, narrowMs]);
  expect(sendSnapshot(3200, 3200)).toBeLessThan(narrowMs / 2);
});

test('a follower that doubts its leader keeps its last promise, and makes no other', () => {
  const member = follower();
  const { electionMinMs } = member.state.options;
  const beat = { type: 'heartbeat', term: 1, stream: 1, round: 1, commit: 0, sent: 0, leaseMs: 5 };
  const ask = { type: 'pre-vote-request', term: 1, campaign: 2, lastIndex: 9, lastTerm: 1 };
  const isGranted = (to: string) => {
    member.receive(to, { ...ask, wallMs: 0 });
    return member.only('pre-vote-reply').message.granted;
  };
  const beganMs = member.now;
  let promisedMs = 0;
  while (promisedMs === 0 || member.now === promisedMs) {
    member.pass(10);
    arriving(member, 'a');
    member.receive('a', beat);
    if (member.effects.length > 0) promisedMs = member.now;
  }
  expect(promisedMs - beganMs).toBe(10_010);
  expect(member.state.reading.promise).toEqual({ term: 1, untilMs: promisedMs + 5 });
  member.pass(electionMinMs - 11);
  expect(isGranted('c')).toBe(false);
  member.pass(1);
  expect([isGranted('c'), isGranted('a')]).toEqual([true, false]);
});
