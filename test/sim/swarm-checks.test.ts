// The checks of `npm run sim -- swarm` on histories that are made by hand. `sim -- --smoke` runs
// the seeds.
import { expect, test } from 'vitest';
import { PROMISES, violationsIn } from '../../tools/sim/swarm/checks/promises.ts';
import { History } from '../../tools/sim/swarm/history.ts';

const SECONDS = Array.from({ length: 60 }, (_, second) => 1000 * second);
const span = (startMs: number, endMs = startMs + 10) => ({ startMs, endMs });
const call = (kind, id, atMs, more = {}) => ({
  kind,
  id,
  host: 'b',
  ...span(atMs),
  outcome: 'confirmed',
  ...more,
});
const turn = (kind, id, atMs, more = {}) => ({
  kind,
  id,
  host: 'b',
  ...span(atMs),
  end: 'returned',
  ...more,
});
const jobAttempt = (atMs, end) => turn('job', 'j', atMs, { end, nextMs: 60_000 });
const failure = (code: string) => ({ code, message: 'failed' });
const stop = (host, code, faults = []) => ({ ...failure(code), host, atMs: 9000, faults });
const expiry = (atMs, exists) => ({
  id: 't',
  ttlMs: 20_000,
  set: span(0),
  read: span(atMs),
  exists,
});
const visit = (visits, atMs) => ({ type: 'visit', visits, ...span(atMs) });
const purge = (more) => ({ ...span(0), secret: 's', files: [], overdueBackups: [], ...more });

/** A minute in which three members keep every promise. */
function soundHistory() {
  const features = ['locks', 'jobs', 'outbox', 'long-retention'];
  const history = new History({ seed: 0, size: 3, ending: 'calm', features, events: [] });
  for (const atMs of SECONDS) {
    const members = [...'abc'].map((id) => ({ id, faults: [], offsetMs: 0, version: 1 }));
    history.samples.push({
      atMs,
      members,
      well: [...'abc'],
      leader: 'a',
      term: 1,
      activeVersion: 1,
    });
    for (const [at, host] of [...'bc'].entries()) {
      history.calls.push(call('write', 'k', atMs, { host }));
      history.turns.push(turn('lock', 'shared', atMs + 100 * at, { host, token: atMs + at + 1 }));
    }
    history.turns.push(turn('job', 'beat', atMs));
  }
  history.calls.push(call('order', 'o', 1000));
  history.turns.push(turn('handler', 'o', 1000));
  const timer = { atMs: 1000, delayMs: 9000, firedAtMs: [10_000] };
  const order = { id: 'o', group: 0, index: 7, message: 'charge', doneCount: 1, ...timer };
  const state = {
    keys: ['k'],
    rewritten: [],
    shop: { version: 1, count: 1, orders: [order], indexed: ['o'] },
  };
  history.calm = { ...span(50_000), last: history.samples.at(-1), voters: [...'abc'] };
  history.final = { states: new Map([['a', state]]), version: 1 };
  history.archivedOrders = [{ id: 'o', counts: [0, 1] }];
  history.restores.push({ source: 'backups', result: state, nextIndex: 8 });
  const times = { timeMs: 1000, trueMs: 1000, dateMs: 9000, closedMs: [9000] };
  const bill = { key: 'r', cents: 1, id: 'b', ...times, doneCount: 1, isCancelled: false };
  history.billing.final = { bills: [bill], wallMs: 60_000 };
  history.billing.answers.push({ key: 'r', cents: 1, ...span(20_000), answer: 'b' });
  return history;
}

const set = Object.assign;
const shopOf = (history) => history.finalState.shop;
const orderOf = (history) => shopOf(history).orders[0];
const billOf = (history) => history.billing.final.bills[0];
const answerOf = (history) => history.billing.answers[0];
const withKeys = (history, ...keys) => ({ ...history.finalState, keys });
const restore = (history, result) => set(history.restores[0], { result });

function setMembers(history, ids: string, change: object) {
  for (const { members } of history.samples) {
    for (const member of members) if (ids.includes(member.id)) set(member, change);
  }
}

function setWell(history, ids: string) {
  for (const sample of history.samples) sample.well = [...ids];
}

function stopEarly(history, kind: string) {
  const isKept = (each) => each.kind !== kind || each.startMs < 9000;
  return set(history, { calls: history.calls.filter(isKept), turns: history.turns.filter(isKept) });
}

function sicken(history, kind = 'hung-disk') {
  history.plan.events.push({ kind, target: 'leader', atMs: 0 });
  history.events.push({ kind, host: 'a', atMs: 0 });
  return set(history, { sickUntilMs: 60_000 });
}

function prefer(history) {
  history.plan.features.push('preferred-leaders');
  return set(history, { rest: history.samples.slice(-2) });
}

type Change = (history: History) => unknown;

/** The name of a violation, a change that causes it, and a further change that excuses it. */
const CASES: [string, Change, Change?][] = [
  [
    'confirmed-is-kept (lost)',
    (h) => h.calls.push(call('write', 'x', 5000)),
    (h) => h.tornWrites.push(5500),
  ],
  [
    'confirmed-is-kept (lost)',
    (h) => set(h, { tornWrites: [1000] }).calls.push(call('write', 'x', 5000)),
    (h) => h.rollbacks.push(span(4000, 6000)),
  ],
  [
    'confirmed-is-kept (stale read)',
    (h) => h.calls.push(call('read', 'k', 5000, { outcome: 'absent' })),
  ],
  ['applied-once (twice)', (h) => shopOf(h).count++],
  ['applied-once (a write twice)', (h) => h.finalState.rewritten.push('k')],
  [
    'applied-once (an addition twice)',
    (h) => h.additions.push({ machine: 'tally', answer: { count: 2, calls: 1 } }),
    (h) => h.additions[0].answer.calls++,
  ],
  ['applied-once (refused)', (h) => set(h.calls.at(-1), { outcome: 'refused' })],
  ['members-agree (final state)', (h) => h.final.states.set('b', withKeys(h))],
  ['members-agree (logged)', (h) => h.warnings.push({ message: 'the machine has diverged' })],
  ['index (unlike a scan)', (h) => shopOf(h).indexed.pop()],
  ['index (of a kept table)', (h) => Object.assign(shopOf(h), { recent: [] })],
  ['live-query (goes back)', (h) => h.watches.push({ host: 'a', counts: [1, 0, 1] })],
  ['live-query (stale)', (h) => h.watches.push({ host: 'a', counts: [0] })],
  ['version-waits (a sound member)', (h) => set(h.samples[9], { activeVersion: 2 })],
  ['version-starts (never)', (h) => h.final.version++],
  ['version-starts (never)', (h) => set(h, { finalTallyVersion: 0 }), (h) => h.finalTallyVersion++],
  [
    'version-is-held (started)',
    (h) => h.rollbackSteps.push({ type: 'held', before: 1, active: 2 }),
  ],
  ['machine-can-leave (data lost)', (h) => h.rollbackSteps.push(visit(1, 0), visit(1, 20))],
  ['machine-can-leave (applied twice)', (h) => h.rollbackSteps.push(visit(2, 0))],
  [
    'machine-can-leave (call while removed)',
    (h) => h.rollbackSteps.push({ type: 'removed', ...span(0, 99) }, visit(1, 20)),
  ],
  [
    'machine-can-leave (removed too early)',
    (h) => h.rollbackSteps.push({ type: 'removal', wasAllowed: false, isDone: true }),
  ],
  ['machine-can-leave (stuck)', (h) => h.rollbackSteps.push({ type: 'stuck', what: 'it answers' })],
  ['purge-reaches-all (a file is left)', (h) => h.purges.push(purge({ files: ['a:/data/x'] }))],
  ['purge-date (a log file is left)', (h) => h.purges.push(purge({ overdueBackups: ['a.log'] }))],
  ['undo (lost)', (h) => h.undos.push({ id: 'n', ...span(1000), ttlMs: 500, outcome: 'lost' })],
  [
    'undo (compacted)',
    (h) => h.undos.push({ id: 'n', ...span(1000, 4000), ttlMs: 500, outcome: 'compacted' }),
    (h) => h.events.push({ kind: 'purge', host: 'a', atMs: 2000 }),
  ],
  [
    'keeps-running (ERR_DISK_FULL failed)',
    (h) => h.stops.push(stop('a', 'ERR_DISK_FULL')),
    (h) => h.stops[0].faults.push('full-disk'),
  ],
  [
    'low-disks-refuse (a majority is full)',
    (h) => {
      setMembers(h, 'ab', { faults: ['filling-disk'] });
      for (const id of 'ab') h.stops.push(stop(id, 'ERR_DISK_FULL', ['filling-disk']));
    },
    (h) => h.stops.pop(),
  ],
  ['majority-writes (outage)', (h) => stopEarly(h, 'write'), (h) => setWell(h, 'a')],
  [
    'slow-disks-elect (no leader)',
    (h) => setMembers(h, 'bc', { faults: ['very-slow-disk'] }),
    (h) => set(h.samples[30], { leader: 'b' }),
  ],
  [
    'no-own-outage (outage)',
    (h) => setWell(stopEarly(h, 'write'), 'a'),
    (h) => h.disturbances.push(8500),
  ],
  [
    'catches-up (behind)',
    (h) => setMembers(h, 'c', { obstacle: 'behind' }),
    (h) => setWell(h, 'ab'),
  ],
  [
    'recovers (behind)',
    (h) => setMembers(h, 'c', { obstacle: 'behind', hasLostData: true }),
    (h) => setMembers(h, 'b', { hasLostData: true }),
  ],
  ['recovers (wrong voters)', (h) => h.calm.voters.pop()],
  ['close-ends (too late)', (h) => h.closes.push({ host: 'a', atMs: 0, tookMs: 100_000 })],
  ['steps-yield (blocked)', (h) => h.blocks.push({ cause: 'steps', ...span(0, 2400) })],
  ['timer-once (twice)', (h) => orderOf(h).firedAtMs.push(11_000)],
  ['timer-once (never)', (h) => orderOf(h).firedAtMs.pop()],
  [
    'timer-on-time (early)',
    (h) => {
      set(orderOf(h), { firedAtMs: [5000] });
      h.starts.push({ host: 'b', atMs: 0, clockErrorMs: 20_000 });
      h.elections.push({ host: 'b', atMs: 4500 });
    },
    (h) => set(h.elections[0], { atMs: 500 }),
  ],
  [
    'timer-on-time (late)',
    (h) => {
      h.starts.push({ atMs: 0, clockErrorMs: -1e12, hasMissedStep: true });
      set(orderOf(h), { firedAtMs: [17_000] });
    },
    (h) => setWell(h, 'a'),
  ],
  ['expiry-on-time (early)', (h) => h.expiries.push(expiry(15_000, false))],
  [
    'expiry-on-time (late)',
    (h) => h.expiries.push(expiry(27_000, true)),
    (h) => h.samples[27].term++,
  ],
  ['done-once (twice)', (h) => orderOf(h).doneCount++],
  [
    'handler-once (result lost)',
    (h) => h.turns.push(turn('handler', 'o', 12_000)),
    (h) => setWell(h, 'ac'),
  ],
  [
    'runs-alone (lock)',
    (h) => set(h.turns[0], { endMs: 500 }),
    (h) => h.blocks.push({ host: 'b', ...span(0, 500) }),
  ],
  ['runs-alone (an old token)', (h) => set(h.turns[1], { token: 1 })],
  ['work-resumes (lock)', (h) => stopEarly(h, 'lock')],
  ['work-resumes (job)', (h) => stopEarly(h, 'job')],
  ['job-writes-once (twice)', (h) => set(h, { jobWrites: new Map([['j', 2]]) })],
  [
    'job-writes-once (lost)',
    (h) => set(h, { jobWrites: new Map() }).doneJobs.push({ id: 'j', ...span(5000) }),
    (h) => h.jobWrites.set('j', 1),
  ],
  [
    'job-attempts (too many)',
    (h) => h.jobAttempts.push(...SECONDS.slice(0, 6).map((atMs) => jobAttempt(atMs, 'died'))),
    (h) => set(h.jobAttempts[0], { isInterrupted: true }),
  ],
  [
    'job-is-retried (dropped)',
    (h) => set(h, { jobWrites: new Map() }).jobAttempts.push(jobAttempt(1000, 'aborted')),
    (h) => h.jobWrites.set('j', 1),
  ],
  ['scrub-repairs (missing)', (h) => h.scrubs.push({ damage: '', problems: ['missing'] })],
  ['restore (backups, another state)', (h) => restore(h, withKeys(h))],
  ['restore (backups, another history)', (h) => restore(h, withKeys(h, 'k', 'x'))],
  ['restore (index, another state)', (h) => set(h.restores[0], { source: 'index', orderCount: 0 })],
  [
    'restore (backups, ERR_WRONG_CLUSTER)',
    (h) => restore(h, failure('ERR_WRONG_CLUSTER')),
    (h) => h.rollbacks.push(span(0)),
  ],
  ['unique-index (after a restore)', (h) => h.restores[0].nextIndex--],
  ['history (a wrong record)', (h) => h.archivedOrders[0].counts.reverse()],
  [
    'history (a wrong cut)',
    (h) => set(h, { archivedPoint: { index: 9, laterOrders: [], firstLeftOut: 10 } }),
    (h) => h.archivedPoint.firstLeftOut--,
  ],
  [
    'history (incomplete)',
    (h) => h.archivedOrders.pop(),
    (h) => h.events.push({ kind: 'store-emptied' }),
  ],
  ['salvage (lost)', (h) => h.salvages.push({ atMs: 9000, result: withKeys(h) })],
  ['salvage (ERR_COMPACTED)', (h) => h.salvages.push({ result: failure('ERR_COMPACTED') })],
  [
    'salvage (a sound majority is refused)',
    (h) => h.salvages.push({ hasSoundMajority: true, result: failure('ERR_STORE_CORRUPT') }),
    (h) => set(h.salvages[0], { hasSoundMajority: false }),
  ],
  ['healthy-go-on (no write)', (h) => stopEarly(sicken(h), 'write')],
  [
    'healthy-go-on (slow writes)',
    (h) => sicken(h).calls.map((each) => set(each, { endMs: each.startMs + 400 })),
  ],
  ['healthy-go-on (no lock)', (h) => stopEarly(sicken(h), 'lock')],
  ['healthy-go-on (no job)', (h) => stopEarly(sicken(h), 'job')],
  ['healthy-go-on (no delivery)', (h) => sicken(h).turns.pop()],
  [
    'locks-are-kept (lost)',
    (h) => sicken(h).turns.push(turn('own-lock', 'b', 0, { end: 'aborted' })),
    (h) => set(h.turns.at(-1), { host: 'a' }),
  ],
  [
    'sick-step-aside (ready)',
    (h) => sicken(h).calls.push(call('read', 'k', 20_000, { host: 'a', outcome: 'refused' })),
    (h) => setMembers(h, 'a', { obstacle: 'stuck' }),
  ],
  [
    'sick-step-aside (silent)',
    (h) => sicken(h, 'low-disk'),
    (h) => h.warnings.push({ host: 'a', atMs: 9, message: 'the disk is low' }),
  ],
  [
    'sick-step-aside (flapping)',
    (h) => sicken(h).elections.push({ host: 'b', atMs: 8 }, { host: 'a', atMs: 9 }),
    (h) => h.elections.pop(),
  ],
  [
    'slow-is-not-dead (election)',
    (h) =>
      setMembers(set(h, { elections: [{ host: 'b', atMs: 9000 }] }), 'abc', {
        faults: ['narrow-links'],
      }),
    (h) => h.disturbances.push(8000),
  ],
  [
    'congested-step-aside (leads)',
    (h) => setMembers(h, 'a', { faults: ['congested-links'] }),
    (h) => h.samples.map((sample, term) => set(sample, { term })),
  ],
  [
    'leader-stays-near (flapping)',
    (h) => prefer(h).elections.push(...[...'cacacbca'].map((host, atMs) => ({ host, atMs }))),
    (h) => h.disturbances.push(4),
  ],
  ['leader-stays-near (restless)', (h) => set(prefer(h).rest[1], { term: 2 })],
  [
    'leader-stays-near (far)',
    (h) => set(prefer(h).rest[1], { leader: 'c' }),
    (h) => h.events.push({ kind: 'transfer-to', atMs: 0 }),
  ],
  [
    'key-runs-once (twice)',
    (h) => h.billing.final.bills.push({ ...billOf(h), id: 'c', timeMs: 25_999 }),
    (h) => h.billing.final.bills[1].timeMs++,
  ],
  ['repeat-result (of another call)', (h) => set(answerOf(h), { cents: 2 })],
  ['repeat-result (refused)', (h) => set(answerOf(h), { answer: 'ERR_INVALID_INPUT' })],
  ['repeat-result (lost without a purge)', (h) => set(answerOf(h), { answer: 'ERR_RESULT_LOST' })],
  ['repeat-result (after a purge)', (h) => h.purges.push(purge(span(5000)))],
  ['date-timer (early)', (h) => set(billOf(h), { closedMs: [8999] })],
  ['date-timer (twice)', (h) => set(billOf(h), { closedMs: [9000, 9000] })],
  ['date-timer (never)', (h) => set(billOf(h), { closedMs: [] })],
  ['chosen-message (another ID)', (h) => h.billing.wrongIds.push('x')],
  ['chosen-message (cancelled)', (h) => set(billOf(h), { isCancelled: true })],
  ['chosen-message (not once)', (h) => set(billOf(h), { doneCount: 0 })],
  ['no-stray-error (TypeError)', (h) => h.errors.push(failure('TypeError'))],
];

const namesIn = (history: History) => violationsIn(history).map(({ name }) => name);

test('a history that keeps every promise has no violation, also with a sick member', () => {
  expect(namesIn(soundHistory())).toEqual([]);
  expect(namesIn(prefer(soundHistory()))).toEqual([]);
  expect(namesIn(sicken(soundHistory()))).toEqual([]);
});

test.each(CASES.map(([name, cause, excuse]) => ({ name, cause, excuse })))(
  'the checker reports $name, unless a guide excuses it',
  ({ cause, excuse, name }) => {
    const history = soundHistory();
    cause(history);
    expect(namesIn(history)).toContain(name);
    if (excuse === undefined) return;
    excuse(history);
    expect(namesIn(history)).not.toContain(name);
  },
);

test('each promise has a history that breaks it', () => {
  const broken = new Set(CASES.map(([name]) => name.split(' ')[0]));
  expect([...broken]).toEqual(Object.keys(PROMISES));
});
