// Every status of a machine, every transition, and what every kind of verdict leads to.
import { expect, test } from 'vitest';
import {
  after,
  compareStates,
  eventsOfVerdict,
  FIRST_CONDITION,
  FIRST_PROVENANCE,
  isOutvoted,
  PERMISSIONS,
  statusOf,
} from '../../src/cluster/rules/index.ts';

const EVENTS = {
  ownCode: { type: 'version', version: 1, isStandIn: false },
  laterCode: { type: 'version', version: 1, isStandIn: true },
  activated: { type: 'version', version: 2, isStandIn: false },
  ran: { type: 'provenance', isProven: false, differedIn: 0 },
  proven: { type: 'provenance', isProven: true, differedIn: 0 },
  differed: { type: 'provenance', isProven: true, differedIn: 1 },
  ranAndDiffered: { type: 'provenance', isProven: false, differedIn: 1 },
  suspended: { type: 'suspended', fault: 'thrown' },
  disputed: { type: 'disputed', fault: 'first' },
  disputedAgain: { type: 'disputed', fault: 'second' },
  won: { type: 'won' },
  lost: { type: 'lost' },
  resolved: { type: 'resolved' },
  replacing: { type: 'replacing' },
  held: { type: 'timers-held', isHeld: true },
  released: { type: 'timers-held', isHeld: false },
  heldInSnapshot: { type: 'timers-restored', term: 5 },
  call5: { type: 'called', term: 5 },
  tick5: { type: 'ticked', term: 5 },
  tick6: { type: 'ticked', term: 6 },
};
const conditionAfter = (names) =>
  names.split(' ').reduce((before, name) => after(before, EVENTS[name]), FIRST_CONDITION);

test.each([
  ['ownCode', 'sound'],
  ['ownCode differed', 'sound'],
  ['laterCode', 'stand-in'],
  ['laterCode activated', 'sound'],
  ['laterCode ran', 'unproven'],
  ['laterCode ran proven', 'stand-in'],
  ['laterCode ran activated', 'sound'],
  ['laterCode differed', 'barred'],
  ['laterCode differed activated', 'sound'],
  ['laterCode ran ranAndDiffered', 'discredited'],
  ['laterCode differed ranAndDiffered', 'discredited'],
  ['laterCode ranAndDiffered won', 'discredited'],
  ['laterCode ranAndDiffered activated', 'discredited'],
  ['laterCode ranAndDiffered replacing differed won', 'barred'],
  ['ownCode lost', 'outvoted'],
  ['ownCode lost replacing', 'outvoted'],
  ['ownCode lost won', 'sound'],
  ['ownCode disputed', 'disputed'],
  ['ownCode disputed replacing won', 'disputed'],
  ['ownCode disputed resolved', 'sound'],
  ['ownCode lost disputed resolved', 'outvoted'],
  ['ownCode suspended', 'suspended'],
  ['ownCode suspended won resolved activated', 'suspended'],
  ['ownCode suspended replacing', 'sound'],
  ['ownCode disputed suspended replacing', 'disputed'],
])('after the events "%s", a machine is %s', (names, status) => {
  expect(statusOf(conditionAfter(names))).toBe(status);
});

test.each([
  ['sound', 'yes', 'apply answer answerLogged beRead snapshot fireTimers'],
  ['stand-in', 'as-substitute', 'apply answer answerLogged beRead snapshot fireTimers'],
  ['unproven', 'as-substitute', 'apply answer answerLogged snapshot fireTimers'],
  ['barred', 'as-substitute', 'apply answer beRead snapshot fireTimers'],
  ['discredited', 'no', 'apply fireTimers'],
  ['outvoted', 'no', 'apply fireTimers'],
  ['disputed', 'no', 'apply fireTimers'],
  ['suspended', 'no', ''],
])('a machine that is %s may lead (%s), and may: %s', (status, lead, allowed) => {
  const may = PERMISSIONS[status];
  expect([
    may.lead,
    Object.keys(may)
      .filter((what) => may[what] === true)
      .join(' '),
  ]).toEqual([lead, allowed]);
});

test.each([
  ['tick5', false],
  ['held', true],
  ['held tick5', true],
  ['held call5', false],
  ['held call5 tick5', false],
  ['held call5 tick6', true],
  ['held released tick6', false],
  ['call5 tick6', false],
  ['heldInSnapshot tick5', false],
  ['heldInSnapshot tick6', true],
])('after the events "%s", refusesTicks is %s', (names, refusesTicks) => {
  expect(conditionAfter(names).refusesTicks).toBe(refusesTicks);
});

test('a dispute keeps its first error, and a suspended machine still reports a defeat', () => {
  expect(conditionAfter('disputed disputedAgain').dispute).toBe('first');
  expect(isOutvoted(conditionAfter('lost suspended'))).toBe(true);
});

const report = (digest, provenance = {}, more = {}) => ({
  digest,
  provenance: { ...FIRST_PROVENANCE, ...provenance },
  ...more,
});
const byStandIn = (digest, differedIn = 0) =>
  report(digest, { unprovenAt: 7, differedIn }, { isStandIn: true });
const by = (code, digest, term) =>
  report(digest, { codes: [[code, 9]], answers: term ? [[term, code, 9]] : [] });
const [x, y, z] = [report('x'), report('y'), report('z')];
const unsaved = report('x', {}, { isUnsaved: true });

// The reports are those of a, b and c, and a leads.
test.each([
  ['majority', 'all are equal', [x, x, x], ['won resolved', 'won resolved', 'won resolved']],
  ['majority', 'one differs', [y, x, x], ['lost', 'won', 'won']],
  ['majority', 'its state cannot be sent', [y, unsaved, unsaved], ['', 'won', 'won']],
  ['leader', 'all differ', [x, y, z], ['won', '', '']],
  ['undecided', 'two differ, and one is silent', [x, y], ['', '', '']],
  ['proven', 'two stand-ins differ', [byStandIn('y'), byStandIn('y'), x], ['lost', 'lost', 'won']],
  [
    'unproven',
    'only stand-ins remain',
    [byStandIn('x', 1), byStandIn('y', 1), byStandIn('y', 1)],
    ['', '', ''],
  ],
  [
    'answered',
    'one build has answered',
    [by('new', 'y'), by('new', 'y'), by('old', 'x', 2)],
    ['lost', 'lost', 'won'],
  ],
  [
    'disputed',
    'two builds have answered',
    [by('new', 'y', 3), by('new', 'y'), by('old', 'x', 2)],
    ['disputed', 'disputed', 'disputed'],
  ],
  [
    'copies',
    'a copy of a failed state is the second vote',
    [report('y', { threwAt: [8] }), report('y', { threwAt: [8], copyOf: 'a' }), x],
    ['lost', 'lost', 'won'],
  ],
])('the basis of the verdict is %s if %s', (basis, _, given, expected) => {
  const voters = [...'abc'];
  const reports = new Map(given.map((each, at) => [voters[at], each]));
  const verdict = compareStates({ voters, leader: 'a', reports });
  const eventsOf = (id) =>
    eventsOfVerdict(verdict, reports, id, () => 'fault')
      .map(({ type }) => type)
      .join(' ');
  expect([verdict.basis, voters.map(eventsOf)]).toEqual([basis, expected]);
});
