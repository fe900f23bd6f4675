// First members of a new cluster that show themselves to each other.
import { describe, expect, it } from 'vitest';
import { createConfiguration } from '../../../src/raft/configuration.ts';
import { appendOf, incarnationOf, TestMember } from '../../support/raft/member.ts';

function newcomer(): TestMember {
  const config = createConfiguration({ voters: ['a', 'b', 'c'] });
  return new TestMember({
    terms: [1],
    commit: 1,
    configs: [{ index: 1, config }],
    known: { admitted: false, pins: new Map() },
  });
}

describe('the handshake of a first member', () => {
  it('is answered each time, but returned only once: otherwise it would never end', () => {
    const member = newcomer();
    member.receive('b', { type: 'greeting', term: 1 });
    expect(member.sentTo('b').map(({ type }) => type)).toEqual(['greeting-reply', 'greeting']);
    member.receive('b', { type: 'greeting', term: 1 });
    expect(member.sentTo('b').map(({ type }) => type)).toEqual(['greeting-reply']);
  });

  it('is answered only once the store of its sender is durable', () => {
    const member = newcomer();
    member.receive('b', { type: 'greeting', term: 1 });
    expect(member.only('greeting-reply')).toMatchObject({
      to: 'b',
      after: member.waiting[0]?.write,
    });
  });
});

describe('a store that was emptied and has not been added again', () => {
  const config = createConfiguration({ voters: ['a', 'b', 'c'] });
  const request = {
    type: 'vote-request',
    wallMs: 0,
    forced: false,
    term: 2,
    lastIndex: 9,
    lastTerm: 1,
  } as const;
  const ask = {
    type: 'pre-vote-request',
    wallMs: 0,
    term: 1,
    campaign: 2,
    lastIndex: 9,
    lastTerm: 1,
  } as const;

  it.each([
    ['with nothing in it', new TestMember({ configs: [] })],
    [
      'with a log that names its id, not it',
      new TestMember({ incarnation: 1001, terms: [1], commit: 1, configs: [{ index: 1, config }] }),
    ],
  ])('%s neither votes nor campaigns', (_, member) => {
    member.receive('b', ask);
    expect(member.sent('pre-vote-reply')).toEqual([]);
    member.receive('b', request);
    expect(member.sent('vote-reply')).toEqual([]);
    member.pass(1000);
    member.step({ type: 'campaign' });
    expect(member.state.role).toBe('follower');
  });

  it('votes once the others have admitted it, even after a restart', () => {
    const first = newcomer();
    for (const from of ['b', 'c']) {
      const { incarnation } = first.state;
      first.receive(from, { type: 'greeting-reply', term: 1, incarnation, known: true });
    }
    const known = first.waiting.at(-1)?.known;
    const configs = [{ index: 1, config }];
    const member = new TestMember({ terms: [1], commit: 1, configs, ...(known && { known }) });
    member.receive('b', request);
    expect(member.only('vote-reply').message.granted).toBe(true);
  });
});

describe('an id that is removed and added again', () => {
  const first = createConfiguration({ voters: ['a', 'b', 'c'] });
  const without = createConfiguration({ voters: ['a', 'b'] });
  const again = createConfiguration({ voters: ['a', 'b'], learners: ['c'] });

  it('is a new member, even for one that hears of both changes at once', () => {
    const member = new TestMember({
      terms: [1],
      commit: 1,
      configs: [{ index: 1, config: first }],
      known: { admitted: true, pins: new Map([...'abc'].map((id) => [id, incarnationOf(id)])) },
    });
    const [append, heads] = appendOf({ term: 1, prev: [1, 1], commit: 3 }, [1, 1]);
    const entries = heads.map((head, at) => ({ ...head, config: [without, again][at] }));
    member.receive('b', append, entries);
    expect([...member.state.recognition.pins.keys()]).toEqual(['a', 'b']);
    expect(member.waiting.at(-1)?.known?.pins.has('c')).toBe(false);
  });
});

describe('a first store of a cluster that was created again under the same id', () => {
  const config = createConfiguration({ voters: ['a', 'b', 'c'] });
  const pins = new Map([...'abc'].map((id) => [id, incarnationOf(id)]));
  const known = { admitted: true, pins };
  const vote = { type: 'vote-request', term: 5, lastIndex: 9, lastTerm: 5 } as const;
  const [append, entries] = appendOf({ term: 5, prev: [1, 1], commit: 2 }, [5]);

  it.each([
    ['appends', append, entries],
    ['requests for votes', vote, []],
  ])('changes nothing with its %s', (_, message, entries) => {
    const member = new TestMember({
      terms: [1],
      commit: 1,
      configs: [{ index: 1, config }],
      known,
    });
    const receive = (incarnation: number) =>
      member.step({ type: 'receive', from: 'b', incarnation, message, entries });
    receive(incarnationOf('b') + 100);
    expect([member.state.term, member.state.log.last, member.sentTo('b')]).toEqual([1, 1, []]);
    receive(incarnationOf('b'));
    expect(member.state.term).toBe(5);
  });
});
