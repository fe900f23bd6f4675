// The pure rules for custom machines: whose state holds, and which edits keep a log from replay.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { compareStates, editedCalls, editedStart } from '../../src/cluster/rules/index.ts';
import { Comparisons } from '../../src/machines/hosting/supervision/comparisons.ts';

/** One report for each of a to d. `-`: none yet; `!`: suspended; `x?`: unsaved; `x~`: outvoted. */
function verdictOf(states: string, leader = 'a') {
  const reports = states.split(' ').flatMap((state, at) => {
    const [digest, mark] = state;
    const more = { isUnsaved: mark === '?', isOutvoted: mark === '~' };
    const report = digest === '!' ? { isSuspended: true } : { digest, ...more };
    return digest === '-' ? [] : [['abcd'[at], report]];
  });
  const round = { voters: ['a', 'b', 'c'], leader, reports: new Map(reports) };
  const { basis, losers, source = 'nobody' } = compareStates(round);
  const outvoted = basis === 'majority' ? ', outvoted' : '';
  return `${source} repairs ${losers.sort().join('') || 'nobody'}${outvoted}`;
}

test.each([
  ['y x x', 'a', 'b repairs a, outvoted'],
  ['x x !', 'c', 'a repairs c, outvoted'],
  ['x x - y', 'a', 'a repairs d, outvoted'],
  ['x y - y', 'a', 'nobody repairs nobody'],
  ['x y z', 'b', 'b repairs ac'],
  ['x~ y z', 'a', 'b repairs ac'],
  ['x? y? z', 'a', 'c repairs ab'],
  ['! ! x', 'a', 'c repairs ab'],
  ['! ! !', 'a', 'nobody repairs nobody'],
  ['x? x? y', 'c', 'nobody repairs c, outvoted'],
])('with the states %s and the leader %s, %s', (states, leader, expected) => {
  expect(verdictOf(states, leader)).toBe(expected);
});

test.each(['isOutvoted', 'isSuspended'])(
  'a member that reports %s is no longer a successor, even before the next verdict',
  (trouble) => {
    const box = { name: 'box', condition: {}, note() {} };
    const parts = { self: 'a', clock: { now: () => 0 }, isHistory: () => false };
    const comparisons = new Comparisons({ ...parts, machine: { find: () => box } }, {});
    const report = (check, member, more) =>
      comparisons.reported({ check, member, machines: [{ name: 'box', ...more }] });
    const round = { voters: [...'abc'], leader: 'a' };
    comparisons.checked({ ...round, digests: ['box'] }, 10, []);
    for (const member of 'abc') report(10, member, { digest: 'x' });
    expect(comparisons.soundPeers('box')).toEqual(['b', 'c']);
    comparisons.checked({ ...round, digests: [] }, 20, []);
    report(20, 'b', { [trouble]: true });
    expect(comparisons.soundPeers('box')).toEqual(['c']);
  },
);

const add = (state) => state.n++;
const define = (more) => defineMachine({ state: () => ({ n: 0 }), commands: { add }, ...more });
const codeOf = (more) => define({ timers: { ring: add }, ...more }).create().code;
const subtract = (state) => state.n--;

test.each([
  [{}, []],
  [{ commands: { add: subtract } }, ["command 'add'"]],
  [{ timers: { ring: subtract } }, ["timer 'ring'"]],
  [{ commands: { add, more: subtract } }, []],
  [{ previous: define({}), commands: { add: subtract } }, []],
])('only a function of the active version counts as edited: %#', (more, labels) => {
  expect(editedCalls(codeOf({}), codeOf(more), 1)).toEqual(labels);
});

test('an edited migrate counts only for the entry that has run it', () => {
  const [one, other] = [add, subtract].map((migrate) => codeOf({ previous: define({}), migrate }));
  expect(editedStart(one, other, [1, 2])).toBe('function migrate');
  expect(editedStart(one, other, [0, 2])).toBeUndefined();
  expect(editedStart(one, one, [1, 2])).toBeUndefined();
});
