// The pure rules for a custom machines: whose state holds, and which changes of code are named.
import { defineMachine } from 'coxswain';
import { expect, test, vi } from 'vitest';
import { Outcomes } from '../../src/cluster/machines/legacy/outcomes.ts';
import { Comparisons } from '../../src/cluster/machines/supervision/comparisons.ts';
import {
  compareStates,
  findCodeChanges,
  findFirstDifference,
} from '../../src/cluster/rules/index.ts';
import {
  FIRST_PROVENANCE,
  hasFailedAlone,
  withThrows,
} from '../../src/cluster/rules/provenance.ts';

/**
 * One report for each of a to d. `-`: none yet; `!`: suspended; `x?`: unsaved; `x~`: outvoted;
 * `x^`: a command has thrown only there.
 */
function verdictOf(states: string, leader = 'a') {
  const reports = states.split(' ').flatMap((state, at) => {
    const [digest, mark] = state;
    const provenance = mark === '^' ? { ...FIRST_PROVENANCE, hasFailedAlone: true } : undefined;
    const more = { isUnsaved: mark === '?', isOutvoted: mark === '~', provenance };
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
  ['x^ y z', 'a', 'b repairs ac'],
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
    const comparisons = new Comparisons(
      { ...parts, machine: { find: () => box } },
      { guards: () => undefined },
    );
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

function windowOf(replies, from = 5) {
  const outcomes = new Outcomes(from);
  for (const [at, reply] of replies.entries()) outcomes.add('pay', from + at + 1, reply);
  return outcomes.take(100);
}

test.each([
  ['a number', [0, 1], [0, 1.5], 1],
  ['a field', [0, { a: [1, 'x'] }], [0, { a: [1, 'y'] }], 1],
  ['bytes', [0, Buffer.of(1, 2)], [0, Buffer.of(2, 1)], 1],
  ['a result and an error', [0, undefined], [1, 'Error', '', undefined], 1],
  ['the message of an error', [1, 'TypeError', 'a', 7], [1, 'TypeError', 'b', 7], undefined],
])('outcomes that differ in %s are told apart at the position %4$s', (_, one, other, position) => {
  const [first, second] = [one, other].map((reply) => windowOf([[0, 0], reply, [0, 0]]));
  expect(findFirstDifference(first, second)).toBe(position);
});

test('the outcomes of a member that has just started are compared from their end', () => {
  const all = windowOf([
    [0, 1],
    [0, 2],
    [0, 3],
  ]);
  expect(
    findFirstDifference(
      all,
      windowOf(
        [
          [0, 2],
          [0, 3],
        ],
        0,
      ),
    ),
  ).toBeUndefined();
  expect(
    findFirstDifference(
      all,
      windowOf(
        [
          [0, 9],
          [0, 3],
        ],
        0,
      ),
    ),
  ).toBe(-2);
  const cut = windowOf(Array.from({ length: 2000 }, (_, at) => [0, at]));
  expect(findFirstDifference(cut, windowOf([[0, 1999]], 0))).toBeUndefined();
});

const add = (state) => state.n++;
const codeOf = (more) =>
  defineMachine({ state: () => ({ n: 0 }), commands: { add }, ...more }).create().code;

test.each([
  [{}, []],
  [{ commands: { add: (state) => state.n-- } }, ["its command 'add' differs"]],
  [{ commands: { add, more: add } }, ["its command 'more' was added or removed"]],
  [{ version: 2, commands: { add, more: add } }, ["its command 'more' was added or removed"]],
  [{ version: 2, commands: { add: (state) => state.n--, more: { since: 2, run: add } } }, []],
  [{ version: 2, state: () => ({ n: 0, vat: 19 }) }, ['its initial state differs']],
])('a change of code is named unless a version covers it: %#', (more, phrases) => {
  expect(findCodeChanges(codeOf({}), codeOf(more)).phrases).toEqual(phrases);
});

test('defineMachine warns once about commands that read the clock, but not about a comment', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const commands = {
    visit: (times) => times.push(Date.now()),
    draw: (times) => times.push(Math.random()),
    dated: (times, ms) => times.push(new Date(ms)),
    careful: new Function('times', '// not Date.now()\nreturn times.length'),
  };
  defineMachine({ state: () => [], commands }).create();
  const messages = warn.mock.calls.map(([message]) => message);
  warn.mockRestore();
  expect(messages).toEqual([
    expect.stringContaining("'visit' calls Date.now(), and the command 'draw' calls Math.random()"),
  ]);
});

test('the provenance of a state shows a throw that another state has not had', () => {
  const [once, twice] = [[7], [7, 9]].map((at) => [withThrows(FIRST_PROVENANCE, at)]);
  expect([hasFailedAlone(twice, once), hasFailedAlone(once, twice)]).toEqual([true, false]);
});
