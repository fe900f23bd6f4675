// Quick elections: what a signal may shorten, and how members that get it at once keep apart.
import { describe, expect, test } from 'vitest';
import { holdsLease, type MemberId, nextDeadline } from '../../../src/raft/index.ts';
import {
  appendOf,
  heartbeatAck,
  type MemberInit,
  settledLeader,
  TestMember,
} from '../../support/raft/member.ts';

const FIVE = ['a', 'b', 'c', 'd', 'e'];
const BEAT = { type: 'heartbeat', term: 1, stream: 1, round: 1, commit: 0, sent: 0 } as const;
const WAIVER = { ...BEAT, waivesLease: true } as const;
const ASK = { type: 'pre-vote-request', term: 1, campaign: 2, lastTerm: 1, wallMs: 0 } as const;

/** The member c, which has heard a waiver from its leader a. */
function follower(init: MemberInit = {}): TestMember {
  const member = new TestMember({ id: 'c', terms: [1, 1], ...init });
  member.receive('a', WAIVER);
  return member;
}

/** It was told that a is gone, and asks for pre-votes. */
function rival(init: MemberInit = {}): TestMember {
  const member = follower(init);
  member.step({ type: 'peer-gone', id: 'a' });
  member.timeout();
  return member;
}

function grants(member: TestMember, from: MemberId = 'b', lastIndex = 2): boolean {
  member.receive(from, { ...ASK, lastIndex });
  return member.only('pre-vote-reply').message.granted;
}

function answer(member: TestMember, from: MemberId, granted: boolean): void {
  member.receive(from, { type: 'pre-vote-reply', term: 1, campaign: 2, granted });
}

describe('a signal that the leader is gone', () => {
  test('lets a follower that has promised nothing campaign and vote at once', () => {
    const member = follower();
    expect(member.only('heartbeat-ack').message.patienceMs).toBe(0);
    expect(grants(member)).toBe(false);
    member.step({ type: 'peer-gone', id: 'a' });
    expect(nextDeadline(member.state)).toBe(member.now);
    expect(grants(member)).toBe(true);
  });

  test('shortens no promise, even if a waiver has come since', () => {
    const member = follower();
    member.receive('a', BEAT);
    const untilMs = member.now + member.only('heartbeat-ack').message.patienceMs;
    member.pass(60);
    member.receive('a', WAIVER);
    member.step({ type: 'peer-gone', id: 'a' });
    expect(nextDeadline(member.state)).toBe(untilMs);
    member.now = untilMs - 1;
    expect(grants(member)).toBe(false);
    const vote = { term: 2, lastIndex: 2, lastTerm: 1, forced: false, wallMs: 0 };
    member.receive('b', { type: 'vote-request', ...vote });
    expect(member.state.term).toBe(1);
    member.now = untilMs;
    expect(grants(member)).toBe(true);
  });

  test('does not shorten the silence after a restart', () => {
    const member = follower({ restarted: true });
    member.step({ type: 'peer-gone', id: 'a' });
    expect(nextDeadline(member.state)).toBe(member.now + 100);
    expect(grants(member)).toBe(false);
  });

  test('is called off by any message from the leader', () => {
    const member = follower();
    member.step({ type: 'peer-gone', id: 'a' });
    member.receive('a', ...appendOf({ term: 1, prev: [2, 1] }));
    expect(nextDeadline(member.state)).toBeGreaterThanOrEqual(member.now + 100);
    expect(grants(member)).toBe(false);
  });

  test('means nothing if it is about another follower', () => {
    const member = follower({ voters: FIVE });
    member.step({ type: 'peer-gone', id: 'd' });
    expect(grants(member)).toBe(false);
  });
});

describe('of two members that ask for pre-votes at once', () => {
  test.each([
    ['the smaller id', 'd', 2],
    ['the longer log', 'b', 1],
  ])('the one with %s refuses the other, and asks it again', (_, from, lastIndex) => {
    const member = rival({ voters: FIVE });
    expect(grants(member, from, lastIndex)).toBe(false);
    expect(member.only('pre-vote-request').to).toBe(from);
  });

  test('the other one grants its pre-vote, withdraws, and asks again soon', () => {
    const member = rival();
    expect(grants(member, 'b')).toBe(true);
    answer(member, 'b', true);
    expect(member.state).toMatchObject({ role: 'follower', term: 1 });
    expect(nextDeadline(member.state)).toBeLessThanOrEqual(member.now + 20);
  });

  test('neither goes first once an election timeout has passed', () => {
    const member = rival({ voters: FIVE });
    member.pass(100);
    expect(grants(member, 'd')).toBe(true);
  });
});

describe('in a quick election', () => {
  test('a member that has refused its pre-vote can still grant it', () => {
    const member = rival();
    answer(member, 'b', false);
    answer(member, 'b', true);
    expect(member.state).toMatchObject({ role: 'candidate', term: 2 });
  });

  test('a candidate does not wait for the vote of the leader that is gone', () => {
    const member = rival({ voters: FIVE });
    for (const from of ['d', 'e']) answer(member, from, true);
    member.writeAll();
    member.receive('d', { type: 'vote-reply', term: 2, granted: true });
    member.receive('b', { type: 'vote-reply', term: 2, granted: false });
    expect(member.state.role).toBe('candidate');
    expect(nextDeadline(member.state)).toBeGreaterThanOrEqual(member.now + 100);
    member.receive('e', { type: 'vote-reply', term: 2, granted: false });
    expect(member.state.role).toBe('follower');
    expect(nextDeadline(member.state)).toBeLessThanOrEqual(member.now + 5);
  });
});

describe('a leader', () => {
  test('asks for promises until its driver says that nobody needs the lease', () => {
    const leader = settledLeader();
    leader.timeout();
    expect(leader.sentTo('b')).toEqual([expect.not.objectContaining({ waivesLease: true })]);
    leader.step({ type: 'want-lease', wanted: false });
    leader.timeout();
    expect(leader.sentTo('b')).toMatchObject([{ type: 'heartbeat', waivesLease: true }]);
    leader.receive('b', heartbeatAck(leader, 'b', { patienceMs: 0 }));
    expect(holdsLease(leader.state, leader.now, 0)).toBe(false);
  });

  test('that needs its lease again asks for promises at once', () => {
    const leader = settledLeader();
    leader.step({ type: 'want-lease', wanted: false });
    leader.step({ type: 'want-lease', wanted: true });
    expect(leader.sent('heartbeat').map(({ message }) => message.waivesLease)).toEqual([
      undefined,
      undefined,
    ]);
  });
});
