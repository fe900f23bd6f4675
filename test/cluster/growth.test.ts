import { expect, test } from 'vitest';
import { expectedIn, type LeaderView, planMembers } from '../../src/cluster/rules/index.ts';

const members = [...'abcde'].map((id) => ({ id, address: id }));

/** The leader a, with a lost e, and with the given silences of b, c and d. */
function view(...silences: number[]): LeaderView {
  const followers = [...'bcde'].map((id, at) => {
    return { id, match: 5, silentMs: silences[at] ?? 10_000, stranger: id === 'e' };
  });
  const e = { phase: 'member', address: 'e', founders: [], store: '1', isJoiner: true } as const;
  return {
    self: 'a',
    listed: members,
    voters: members,
    learners: [],
    followers,
    records: members.map(({ id }) => ({ id, isJoining: false, stores: [] })),
    heard: new Map([['e', e]]),
    replaceAfterMs: 10_000,
    faultOf: (id) => (silences['bcd'.indexOf(id)] >= 1000 ? 'is silent' : undefined),
  };
}

test('a lost store is replaced only while the other voters are a live majority', () => {
  expect(planMembers(view(0, 1000, 1000)).step).toBeUndefined();
  const { change, records } = planMembers(view(0, 999, 1000)).step ?? {};
  expect(change).toEqual({ remove: ['e'] });
  const returns = { address: 'e', isLearner: false };
  expect(records).toContainEqual({ id: 'e', isJoining: true, stores: ['1'], returns });
});

test('a removed id is added again although its new store answers the leader already', () => {
  const before = view(0, 0, 0);
  const { step } = planMembers({
    ...before,
    voters: members.slice(0, 4),
    followers: before.followers.map((one) => ({ ...one, silentMs: 0, stranger: false })),
    records: planMembers(before).step?.records ?? [],
  });
  expect(step?.change).toEqual({ add: [members[4]] });
});

test('a replaced store does not return, although another one had announced itself for it', () => {
  const before = view(0, 0, 0);
  const bearing = (incarnation) =>
    before.followers.with(3, { ...before.followers[3], incarnation });
  const others = before.records.slice(0, 4);
  const { step } = planMembers({
    ...before,
    followers: bearing('5'),
    records: [...others, { id: 'e', isJoining: false, stores: ['3'] }],
  });
  expect(step?.change).toEqual({ remove: ['e'] });
  const later = planMembers({
    ...before,
    followers: bearing('1'),
    records: step?.records.map((one) => ({ ...one, isJoining: false })),
    heard: new Map([['e', { ...before.heard.get('e'), store: '5' }]]),
  });
  expect(later.step).toBeUndefined();
  expect(later.refusals.get('e')).toContain('a store that this cluster does not');
});

/** The leader a, where the given members announce damaged stores. */
function damagedView(ids: string): LeaderView {
  const before = view(0, 0, 0);
  const said = (id) => ({ phase: 'empty', address: id, founders: [], isDamaged: true });
  return {
    ...before,
    followers: before.followers.map((one) => {
      return { ...one, stranger: false, silentMs: ids.includes(one.id) ? 10_000 : 0 };
    }),
    heard: new Map([...ids].map((id) => [id, said(id)])),
  };
}

test('damaged members are removed while a majority works, and hear of it only afterwards', () => {
  const both = damagedView('de');
  const first = planMembers(both);
  expect([first.step.change, first.removed]).toEqual([{ remove: ['d'] }, []]);
  const voters = members.filter(({ id }) => id !== 'd');
  const second = planMembers({ ...both, voters, records: first.step.records });
  expect([second.step.change, second.removed]).toEqual([{ remove: ['e'] }, ['d']]);
  const faultOf = (id) => (id === 'c' ? 'is silent' : undefined);
  const third = planMembers({ ...both, voters, records: first.step.records, faultOf });
  expect(third.refusals.get('e')).toContain('no working majority');
});

test('a healing does not wait for a member that was added and never came up', () => {
  const view = damagedView('e');
  const learners = [{ id: 'f', address: 'f:7400' }];
  const records = [...view.records, { id: 'f', isJoining: true, stores: [] }];
  const { step } = planMembers({ ...view, learners, records, joining: ['f'] });
  expect(step.change).toEqual({ remove: ['e'] });
});

test('a damaged member stays while it may have the last sound state, or its store answers', () => {
  const before = damagedView('e');
  const plan = planMembers({ ...before, stateObstacle: () => 'it has the last state' });
  expect([plan.step, plan.refusals.get('e')]).toEqual([undefined, expect.stringContaining('last')]);
  const followers = before.followers.map((one) => ({ ...one, silentMs: 0 }));
  expect(planMembers({ ...before, followers }).step).toBeUndefined();
});

/** An operator has moved e to another host with the store 3. The list has the former address. */
function movedView(said: object, follower: object = {}, stores = ['1', '3']): LeaderView {
  const before = view(0, 0, 0);
  const e = { ...before.followers[3], stranger: false, incarnation: '3', ...follower };
  return {
    ...before,
    voters: members.with(4, { id: 'e', address: 'new' }),
    followers: before.followers.with(3, e),
    records: before.records.with(4, { id: 'e', isJoining: false, stores }),
    heard: new Map([['e', { ...before.heard.get('e'), ...said }]]),
  };
}

test('a replaced host never displaces its successor, however long that is silent', () => {
  for (const said of [{ store: '1' }, { store: '2', isJoiner: false }]) {
    for (const stranger of [false, true]) {
      expect(planMembers(movedView(said, { stranger })).step).toBeUndefined();
    }
  }
});

test('a new store at the listed address displaces no live member', () => {
  const changeWith = (store: string, silentMs: number) =>
    planMembers(movedView({ store }, { silentMs })).step?.change;
  expect(changeWith('5', 9999)).toBeUndefined();
  expect(changeWith('5', 10_000)).toEqual({ move: [members[4]] });
  expect(changeWith('3', 0)).toEqual({ move: [members[4]] });
});

test('a store that an operator has added is recorded', () => {
  const { step } = planMembers(movedView({}, {}, ['1']));
  expect(step?.records).toContainEqual({ id: 'e', isJoining: false, stores: ['1', '3'] });
});

test('a member that returns with its store stays, although another store has called', () => {
  const { step } = planMembers(movedView({ address: 'new', store: '3' }, { stranger: true }));
  expect(step).toBeUndefined();
});

test('a member is not told that it is refused because the list has its former address', () => {
  const { refusals, warnings } = planMembers(movedView({ address: 'new', store: '3' }));
  expect([...refusals]).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining('e is at new in its own list')]);
});

test('the cluster waits for a member that heals, even if no list names it', () => {
  const { records } = planMembers(view(0, 0, 0)).step;
  const abandoned = { id: 'f', isJoining: true, stores: [] };
  expect(expectedIn([...records, abandoned], [])).toEqual(['e']);
});
