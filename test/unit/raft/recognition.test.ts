import { describe, expect, it } from 'vitest';
import {
  createConfiguration,
  incarnationOf as knownIncarnation,
  type MemberId,
  type Message,
} from '../../../src/raft/index.ts';
import { configAppend, configsAt, leaderOf } from '../../support/raft/changing.ts';
import {
  ack,
  appendOf,
  configOf,
  incarnationOf,
  type MemberInit,
  makeLeader,
  progress,
  TestMember,
} from '../../support/raft/member.ts';

/** The incarnation of one whose store was emptied. */
const NEW = 1000;
/** Of a store that was made to join. */
const JOINED = 1001;

const ids: readonly MemberId[] = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

/** A configuration of members that have not met. */
function unmet(voters: readonly MemberId[], learners: readonly MemberId[] = []) {
  return createConfiguration({ voters, learners });
}

/** A first member of a new cluster. */
function newcomer(voters: readonly MemberId[], init: MemberInit = {}): TestMember {
  return new TestMember({
    terms: [1],
    configs: configsAt([1, unmet(voters)]),
    known: { admitted: false, pins: new Map() },
    ...init,
  });
}

function greetingReply(known = true, incarnation = incarnationOf('a')): Message {
  return { type: 'greeting-reply', term: 1, incarnation, known };
}

const voteRequest = (term: number) =>
  ({ type: 'vote-request', wallMs: 0, term, lastIndex: 9, lastTerm: 9, forced: false }) as const;
const preVoteRequest = { type: 'pre-vote-request', wallMs: 0, term: 8, campaign: 9 } as const;

describe('a first member of a new cluster', () => {
  it.each([1, 2, 3, 4, 5, 6, 7])(
    'of %i takes part when a majority of the others has pinned its store',
    (n) => {
      const voters = ids.slice(0, n);
      const member = newcomer(voters);
      const others = voters.slice(1);
      expect(member.effects.filter(({ type }) => type === 'send')).toHaveLength(others.length);
      const needed = others.length === 0 ? 0 : Math.floor(others.length / 2) + 1;
      for (const [at, from] of others.entries()) {
        expect(member.state.recognition.admitted).toBe(at >= needed);
        member.receive(from, greetingReply());
      }
      expect(member.state.recognition.admitted).toBe(true);
    },
  );

  it('stores that it takes part, and never introduces itself again', () => {
    const member = newcomer(['a', 'b']);
    member.receive('b', greetingReply());
    const write = member.waiting.at(-1);
    expect(write?.known).toMatchObject({ admitted: true });
    member.writeAll();
    member.timeout();
    expect(member.sent('greeting')).toEqual([]);
    expect(member.state.role).toBe('pre-candidate');
  });

  it('counts each of the others once, and only for its own store', () => {
    const member = newcomer(['a', 'b', 'c', 'd', 'e']);
    for (const _ of [1, 2, 3]) member.receive('b', greetingReply());
    member.receive('c', greetingReply(true, NEW));
    member.receive('d', greetingReply(false, NEW));
    expect(member.state.recognition.admitted).toBe(false);
    member.receive('c', greetingReply());
    member.receive('d', greetingReply());
    expect(member.state.recognition.admitted).toBe(true);
  });

  it('introduces itself again to those that have not answered', () => {
    const member = newcomer(['a', 'b', 'c', 'd']);
    member.receive('b', greetingReply());
    member.writeAll();
    member.timeout();
    expect(member.sent('greeting').map(({ to }) => to)).toEqual(['c', 'd']);
  });

  it('does not vote, accept entries or campaign before that', () => {
    const member = newcomer(['a', 'b', 'c']);
    const { term } = member.state;
    member.receive('b', voteRequest(5));
    member.receive('b', { ...preVoteRequest, lastIndex: 9, lastTerm: 9 });
    member.receive('b', ...appendOf({ term: 5, prev: [1, 1] }, [5]));
    member.receive('b', { type: 'timeout-now', term: 1, round: 1 });
    member.step({ type: 'campaign' });
    expect(member.effects).toEqual([]);
    expect(member.state).toMatchObject({ term, role: 'follower', log: { last: 1 } });
  });

  it('answers another first member once the store of that one is pinned durably', () => {
    const member = newcomer(['a', 'b', 'c']);
    member.receive('b', { type: 'greeting', term: 1 });
    const { after, message } = member.only('greeting-reply');
    const write = member.waiting.at(-1);
    expect(write?.known?.pins).toEqual(new Map([['b', incarnationOf('b')]]));
    expect(after).toBe(write?.write);
    expect(message).toMatchObject({ incarnation: incarnationOf('b'), known: true });
    // And shows itself to one that may have been down before.
    expect(member.sent('greeting').map(({ to }) => to)).toEqual(['b']);
  });

  it('whose store was emptied is refused by those that know the old one', () => {
    const member = newcomer(['a', 'b', 'c'], { incarnation: NEW });
    const peer = newcomer(['a', 'b', 'c'], { id: 'b' });
    peer.receive('a', { type: 'greeting', term: 1 });
    peer.writeAll();
    peer.receiveAs(NEW, 'a', { type: 'greeting', term: 1 });
    const { message } = peer.only('greeting-reply');
    expect(message).toMatchObject({ known: false, incarnation: NEW });
    expect(() => member.receive('b', message)).toThrow(
      expect.objectContaining({
        code: 'ERR_IDENTITY_TAKEN',
        outcome: 'not-applied',
        message: expect.stringMatching(/member b knows a .* join: true .* add it again/),
      }),
    );
  });

  it('that was removed meanwhile is refused, too', () => {
    const configs = configsAt([4, configOf({ voters: ['b', 'c'] })]);
    const peer = new TestMember({ id: 'b', terms: [1, 1, 1, 1], commit: 4, configs });
    peer.receive('a', { type: 'greeting', term: 1 });
    expect(peer.only('greeting-reply').message).toMatchObject({ known: false });
  });
});

describe('a member that is heard for the first time', () => {
  it('counts once its store is pinned durably', () => {
    const member = new TestMember({ terms: [1], configs: configsAt([1, unmet(['a', 'b', 'c'])]) });
    member.pass(250);
    member.timeout();
    const term = member.state.term;
    member.receive('b', { type: 'pre-vote-reply', term, campaign: term + 1, granted: true });
    expect(member.state.role).toBe('candidate');
    member.receive('b', { type: 'vote-reply', term: term + 1, granted: true });
    expect(member.state.role).toBe('candidate');
    member.writeAll();
    member.receive('b', { type: 'vote-reply', term: term + 1, granted: true });
    expect(member.state.role).toBe('leader');
  });

  it('is known by that store from then on, and answers from another one do not count', () => {
    const member = leaderOf();
    const { last } = member.state.log;
    member.propose(1);
    member.writeAll();
    const reply = { type: 'append-ack', term: 2, stream: 1, match: last + 1 } as const;
    member.receiveAs(NEW, 'b', reply);
    expect(progress(member, 'b')).toMatchObject({ match: last, stranger: true });
    expect(member.state.commit).toBe(last);
    member.receiveAs(NEW, 'b', { ...reply, term: 77 });
    expect(member.state).toMatchObject({ role: 'leader', term: 2 });
    ack(member, 'b', last + 1);
    expect(progress(member, 'b').stranger).toBe(false);
    expect(member.state.commit).toBe(last + 1);
  });

  it('does not count as a voter if it is not one', () => {
    const member = new TestMember({ terms: [1] });
    member.pass(250);
    member.timeout();
    for (const from of ['b', 'c']) {
      member.receiveAs(NEW, from, { type: 'pre-vote-reply', term: 1, campaign: 2, granted: true });
    }
    expect(member.state.role).toBe('pre-candidate');
  });

  it('as a learner is pinned by its answers to this leader, not by older messages', () => {
    const config = { ...unmet(['a'], ['l']), incarnations: new Map([['a', incarnationOf('a')]]) };
    const member = new TestMember({ terms: [1], configs: configsAt([1, config]) });
    makeLeader(member);
    member.writeAll();
    const { stream } = progress(member, 'l');
    member.receiveAs(NEW, 'l', { type: 'append-ack', term: 2, stream: stream + 1, match: 0 });
    member.receiveAs(NEW, 'l', { type: 'vote-reply', term: 2, granted: true });
    // Who had its id before answered another leader, long ago, on a stream of the same number.
    member.receiveAs(NEW, 'l', { type: 'append-ack', term: 1, stream, match: 1 });
    expect(knownIncarnation(member.state, 'l')).toBeUndefined();
    member.receive('l', { type: 'append-ack', term: 2, stream, match: 0 });
    expect(knownIncarnation(member.state, 'l')).toBe(incarnationOf('l'));
  });

  it('is not pinned if it is not a member', () => {
    const member = leaderOf();
    member.receive('x', { type: 'append-ack', term: 2, stream: 1, match: 1 });
    expect(knownIncarnation(member.state, 'x')).toBeUndefined();
    expect(member.effects).toEqual([]);
  });
});

describe('an empty store', () => {
  const asked = (init: MemberInit) => {
    const member = new TestMember({ incarnation: NEW, ...init });
    member.receive('b', { ...preVoteRequest, lastIndex: 9, lastTerm: 9 });
    member.receive('b', voteRequest(9));
    return [...member.sent('pre-vote-reply'), ...member.sent('vote-reply')];
  };

  it('that does not know the members gives no vote, since it may have forgotten one', () => {
    expect(asked({ configs: [] })).toEqual([]);
  });

  it('with the id of a voter that has another store gives no vote', () => {
    expect(asked({ terms: [1] })).toEqual([]);
  });

  it('that was created to join does not count as that of a first member', () => {
    const config = configOf({ incarnations: new Map() });
    const init: MemberInit = { terms: [1], configs: [{ index: 1, config }] };
    expect(asked({ ...init, incarnation: JOINED })).toEqual([]);
    const member = new TestMember({ ...init, incarnation: JOINED });
    member.pass(1000);
    member.step({ type: 'campaign' });
    expect(member.state.role).toBe('follower');
    expect(asked({ ...init, incarnation: NEW })).not.toEqual([]);
  });

  it('that was created to join is not pinned as that of a first member', () => {
    const config = configOf({ incarnations: new Map([['a', incarnationOf('a')]]) });
    const leader = new TestMember({ terms: [1], configs: [{ index: 1, config }] });
    makeLeader(leader);
    leader.writeAll();
    const { last } = leader.state.log;
    const ack = { type: 'append-ack', term: leader.state.term, match: last } as const;
    leader.receiveAs(JOINED, 'c', { ...ack, stream: progress(leader, 'c').stream });
    expect(progress(leader, 'c')).toMatchObject({ match: 0, stranger: true });
    expect(leader.state.recognition.pins.has('c')).toBe(false);
  });

  it('of a learner gives a vote if it is asked, since it may have become a voter', () => {
    const member = new TestMember({ id: 'd', learners: ['d'], terms: [1] });
    member.receive('b', voteRequest(9));
    expect(member.only('vote-reply').message.granted).toBe(true);
  });

  it('with the id of a voter that has another store does not campaign', () => {
    const member = new TestMember({ terms: [1], incarnation: NEW });
    member.pass(1000);
    member.step({ type: 'timeout' });
    member.step({ type: 'campaign' });
    expect(member.state.role).toBe('follower');
  });

  it('is accepted with an id that was removed and added again unnoticed', () => {
    // c was known here as one store. It is removed and added again, and both come at once.
    const member = new TestMember({
      terms: [1],
      term: 2,
      commit: 1,
      configs: configsAt([1, unmet(['a', 'b', 'c'])]),
      known: { admitted: true, pins: new Map([['c', incarnationOf('c')]]) },
    });
    const removed = unmet(['a', 'b']);
    const added = unmet(['a', 'b'], ['c']);
    const entries = [
      [2, removed],
      [2, added],
    ] as const;
    member.receive('b', ...configAppend({ term: 2, prev: [1, 1], commit: 3 }, entries));
    expect(member.state.commit).toBe(3);
    expect(knownIncarnation(member.state, 'c')).toBeUndefined();
    expect(member.waiting.at(-1)?.known?.pins).toEqual(new Map([['b', incarnationOf('b')]]));
  });

  it('that was added stays pinned when the addition is committed', () => {
    const { incarnations } = configOf({ voters: ['a', 'b'] });
    const first = { ...unmet(['a', 'b']), incarnations };
    const added = { ...unmet(['a', 'b'], ['c']), incarnations };
    const configs = configsAt([1, first], [2, added]);
    const member = new TestMember({ terms: [1, 1], commit: 1, configs });
    makeLeader(member);
    member.writeAll();
    ack(member, 'c', 0);
    member.writeAll();
    ack(member, 'b', member.state.log.last);
    expect(member.state.configs).toEqual(configsAt([2, added]));
    expect(knownIncarnation(member.state, 'c')).toBe(incarnationOf('c'));
  });

  it('is accepted even when only the removal of the id is known to be committed', () => {
    const member = new TestMember({
      terms: [1],
      term: 2,
      commit: 1,
      configs: configsAt([1, unmet(['a', 'b', 'c'])]),
      known: { admitted: true, pins: new Map([['c', incarnationOf('c')]]) },
    });
    const entries = [
      [2, unmet(['a', 'b'])],
      [2, unmet(['a', 'b'], ['c'])],
    ] as const;
    member.receive('b', ...configAppend({ term: 2, prev: [1, 1], commit: 2 }, entries));
    expect(knownIncarnation(member.state, 'c')).toBeUndefined();
  });
});
