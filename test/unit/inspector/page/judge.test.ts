// What the page says about a cluster. It must neither cry wolf nor call an outage healthy.
import { describe, expect, test } from 'vitest';
import type { MemberSample } from '../../../../src/inspector/messages.ts';
import { judge } from '../../../../src/inspector/page/cluster/judge.ts';
import { viewOf } from '../../../../src/inspector/page/cluster/view.ts';
import { follower, type Given, heard, leader, NOW_MS } from '../../../support/inspector/samples.ts';

const verdict = (given: Given) => judge(viewOf(heard(given), NOW_MS));
const five = { voters: ['a', 'b', 'c', 'd', 'e'] };
const deaf = (member: string, more: Partial<MemberSample> = {}) =>
  follower(member, {
    leader: undefined,
    role: 'pre-candidate',
    health: { reasons: ['no-leader'], hasLeader: false, canCommit: false },
    ...more,
  });

describe('the verdict', () => {
  test('is healthy when the leader hears everybody', () => {
    expect(verdict({ live: [leader(), follower('b'), follower('c')] })).toEqual({
      level: 'good',
      title: 'Healthy',
      todo: undefined,
      text: 'a leads in term 3. 1 more voter may fail before writes stop.',
    });
  });

  test('is amber and not red while two of five are down, since writes continue', () => {
    const live = [leader('de', five), follower('b', five), follower('c', five)];
    const found = verdict({ live, lost: [follower('d', five), follower('e', five)] });
    expect(found).toMatchObject({ level: 'warn', title: 'd and e are down' });
    expect(found.text).toContain('with 3 of 5 voters. The loss of one more voter stops all writes');
    expect(found.todo).toBe('Start d and e again.');
  });

  test('says how many voters to start when there is no majority', () => {
    const live = [deaf('c', five), deaf('d', five)];
    const lost = ['a', 'b', 'e'].map((id) => follower(id, five));
    const found = verdict({ live, lost, commitMs: NOW_MS - 20_000 });
    expect(found).toMatchObject({ level: 'bad', title: 'No leader' });
    expect(found.text).toBe('Writes have waited for 20 s. 2 of 5 voters are up; 3 are needed.');
    expect(found.todo).toMatch(/^Start 1 of a, b and e,/);
  });

  test('says that an election is in progress when enough voters are up', () => {
    const live = [deaf('b'), deaf('c')];
    const found = verdict({ live, lost: [leader()], commitMs: NOW_MS - 900 });
    expect(found).toMatchObject({ level: 'bad', todo: 'An election is in progress.' });
  });

  test('does not say that a stopped leader leads, although its followers still believe it', () => {
    const stopped = leader('', { isRunning: false });
    const found = verdict({ live: [stopped, follower('b'), follower('c')] });
    expect(found).toMatchObject({ level: 'bad', title: 'No leader' });
  });

  test('blames the network in a new cluster only after an election could have ended', () => {
    const todo = (uptimeMs: number) => {
      const live = ['a', 'b', 'c'].map((id) => deaf(id, { uptimeMs }));
      return verdict({ live, commitMs: -Infinity }).todo;
    };
    expect(todo(500)).toBe('An election is in progress.');
    expect(todo(60_000)).toMatch(/Check the network between them\.$/);
  });

  test('names the voters that are down when the others cannot agree on a leader', () => {
    const live = ['b', 'c'].map((id) => deaf(id, { uptimeMs: 60_000 }));
    const given = { live, lost: [leader()], commitMs: NOW_MS - 20_000 };
    expect(verdict(given).todo).toMatch(/Check the network between them, or start a\.$/);
  });

  test('says nothing about the cluster when the page reaches no member', () => {
    const found = verdict({ live: [], lost: [leader(), follower('b'), follower('c')] });
    expect(found.level).toBe('unknown');
    expect(found.text).toContain('says nothing about the cluster');
  });

  test('distinguishes a member that is cut off from one that is down', () => {
    const found = verdict({ live: [leader('c'), follower('b'), deaf('c')] });
    expect(found).toMatchObject({ level: 'warn', title: 'c runs, but is cut off' });
  });

  test('does not show a member as down if only this browser cannot reach it', () => {
    const found = verdict({ live: [leader(), follower('b')], lost: [follower('c')] });
    expect(found).toMatchObject({ level: 'good', title: 'c cannot be reached from here' });
  });

  test('follows the leader of the highest term, not one that was cut off', () => {
    const old = leader('bc', { term: 2, member: 'c', last: 120 });
    const live = [leader('c'), follower('b'), old];
    const view = viewOf(heard({ live }), NOW_MS);
    expect(view.leader).toBe('a');
    expect(view.members.map(({ state }) => state)).toEqual(['leader', 'follower', 'old-leader']);
    expect(judge(view).level).toBe('warn');
  });

  test('does not believe the only member that it hears when that one has lost the others', () => {
    const found = verdict({ live: [leader('bc')] });
    expect(found).toMatchObject({ level: 'bad', title: 'a leads, but cannot reach a majority' });
  });

  test('names what is wrong with a member in words', () => {
    const health = { reasons: ['disk-low'], hasLeader: true, canCommit: true };
    const found = verdict({ live: [leader(), follower('b', { health }), follower('c')] });
    expect(found.title).toMatch(/^b has hardly any free disk space left/);
  });

  test('names the members for which a version waits', () => {
    const waitingVersions = [{ machine: 'bank', version: 2, lacking: ['a', 'c'] }];
    const found = verdict({ live: [leader(), follower('b', { waitingVersions }), follower('c')] });
    expect(found.title).toBe('Version 2 of the machine bank waits for a and c');
  });

  test('names the versions that wait for an operator', () => {
    const waitingVersions = [{ machine: 'bank', version: 2, lacking: [], isHeld: true }];
    const found = verdict({ live: [leader(), follower('b', { waitingVersions }), follower('c')] });
    expect(found.title).toBe('The release holds version 2 of bank');
    expect(found.todo).toContain('coxswain activate');
  });

  test('of a page over one follower says what that one knows, and no more', () => {
    const found = verdict({ live: [follower('b')] });
    expect(found).toMatchObject({ level: 'unknown', title: 'b follows a' });
    expect(found.text).toBe('a leads in term 3. Only a knows the state of the other members.');
    const states = viewOf(heard({ live: [follower('b')] }), NOW_MS).members.map((m) => m.state);
    expect(states).toEqual(['leader', 'follower', 'unknown']);
  });
});

test('a member that the page does not listen to does not count as up', () => {
  const found = verdict({ live: [deaf('b')] });
  expect(found.text).toContain('1 of 3 voters is known to be up; 2 are needed.');
  expect(found.todo).toContain('does not know whether a and c can be reached');
});

describe('how far a member is behind', () => {
  const behind = (given: Given, id: string) => {
    return viewOf(heard(given), NOW_MS).members.find((member) => member.id === id)?.behind;
  };

  test('counts from where its log parts, although it is as long as that of the leader', () => {
    const terms = [{ from: 1, term: 1 }];
    const live = [leader('c'), follower('b'), deaf('c', { last: 100, terms })];
    expect(behind({ live }, 'c')).toBe(51);
  });

  test('is its own last word while a new leader knows nothing about it', () => {
    const peers = [
      { id: 'b', match: 100, silentMs: 9 },
      { id: 'c', silentMs: 9000 },
    ];
    const live = [leader('c', { peers }), follower('b')];
    expect(behind({ live, lost: [follower('c', { last: 70 })] }, 'c')).toBe(30);
    expect(behind({ live }, 'c')).toBeUndefined();
  });
});

describe('just after a failover', () => {
  const elected = (silentMs: number, match?: number) =>
    leader('', {
      term: 4,
      peers: [
        { id: 'b', match, silentMs },
        { id: 'c', match: 100, silentMs: 40 },
      ],
    });
  const c = follower('c', { term: 4 });
  /** The last sample of b is still fresh. */
  const withLast = (a: MemberSample, b: MemberSample, ageMs: number) => {
    const source = heard({ live: [a, b, c] });
    const last = { ...source.known('b'), heardMs: NOW_MS - ageMs };
    const known = (id: string) => (id === 'b' ? last : source.known(id));
    return judge(viewOf({ ...source, known }, NOW_MS));
  };
  const UNKNOWN = { level: 'unknown', title: 'a does not know the state of b yet' };

  test('the cluster is not healthy before the new leader has heard everybody', () => {
    const found = verdict({ live: [elected(300), c] });
    expect(found).toEqual({ ...UNKNOWN, text: 'a leads in term 4, and writes continue.' });
  });

  test('the old leader runs only if it has been heard since the election', () => {
    const old = follower('b', { role: 'leader', leader: 'b' });
    expect(withLast(elected(300), old, 900)).toMatchObject(UNKNOWN);
    expect(withLast(elected(300), old, 100).title).toBe('b runs, but is cut off');
  });

  test('a follower runs only if it has been heard well after the leader has lost it', () => {
    expect(withLast(elected(1200, 100), follower('b'), 1400).title).toBe('b is silent');
    expect(withLast(elected(1200, 100), follower('b'), 300).title).toBe('b runs, but is cut off');
  });

  test('nobody is asked for a new build before that member has answered', () => {
    const waitingVersions = [{ machine: 'keys', version: 18, lacking: ['b'] }];
    expect(verdict({ live: [{ ...elected(300), waitingVersions }, c] })).toMatchObject(UNKNOWN);
  });
});
