import { describe, expect, it } from 'vitest';
import type { Outcome } from '../../tools/processes/calls.ts';
import { readHistory } from '../../tools/soak/history.ts';
import type {
  CallKind,
  Entry,
  JournalLine,
  KeyVersion,
  LineOf,
  MachineEvent,
  Payment,
  Value,
} from '../../tools/soak/journal.ts';
import { judge } from '../../tools/soak/judge.ts';

const line = (atMs: number, entry: Entry, process = 'a'): JournalLine => ({
  ...entry,
  process,
  atMs,
});

function call(atMs: number, id: string, kind: CallKind, outcome?: Outcome, token?: number) {
  const begun = line(atMs, { type: 'call', id, kind, token });
  const code = outcome === 'not-applied' ? 'ERR_CONDITION' : undefined;
  return outcome ? [begun, line(atMs + 1, { type: 'ending', id, outcome, code })] : [begun];
}

const PAYMENTS: readonly Payment[] = [
  { number: 1, id: 'lone', from: 0, to: 1, cents: 5, left: -5, receipt: 'x' },
  { number: 2, id: 'first', from: 1, to: 0, cents: 2, left: 3, receipt: 'y' },
  { number: 3, id: 'second', from: 1, to: 0, cents: 1, left: 2, receipt: 'z' },
];
const LEDGER = { count: 3, balances: [-2, 2], payments: PAYMENTS };

const CALLS = [
  line(0, { type: 'begin' }),
  ...call(10, 'set', 'set', 'confirmed'),
  ...call(20, 'move', 'transaction', 'confirmed'),
  ...call(30, 'command', 'command', 'confirmed'),
  ...call(40, 'fires', 'set-timer', 'confirmed'),
  ...call(50, 'cancelled', 'set-timer', 'confirmed'),
  ...call(60, 'cancel', 'cancel-timer', 'confirmed'),
  ...call(65, 'letter', 'send', 'confirmed'),
  line(66, { type: 'handled', id: 'letter', receipt: 'signed' }),
  ...call(67, 'lone', 'payment', 'confirmed'),
  ...call(69, 'first', 'burst', 'confirmed'),
  ...call(69, 'second', 'burst', 'confirmed'),
  ...PAYMENTS.map((payment) => line(70, { type: 'paid', payment })),
  ...call(70, 'run', 'job-run'),
  ...call(80, 'repeated-run', 'job-run'),
  ...call(90, 'timed-out', 'set', 'unknown'),
  line(100, { type: 'grant', token: 1, askedMs: 95 }),
  line(110, { type: 'fault', action: 'pause', target: 'lock-holder', victim: 'a', token: 1 }),
  line(120, { type: 'grant', token: 2, askedMs: 115 }),
  ...call(130, 'fresh', 'fenced-write', 'confirmed', 2),
  ...call(140, 'stale', 'fenced-write', 'not-applied', 1),
  line(150, { type: 'live', total: 0 }),
  line(200, { type: 'end' }),
];

type Write = Readonly<Record<string, Value>>;
type Event = Omit<MachineEvent, 'index' | 'number' | 'version'> & { version?: number };

const WRITES: readonly Write[] = [
  { key: { id: 'set' } },
  { from: { id: 'move', balance: -5 }, to: { id: 'move', balance: 5 } },
  { job: { id: 'run', dueMs: 60 } },
  { fenced: { id: 'fresh', token: 2 } },
];

const FIRE: Event = { kind: 'fire', id: 'fires', timeMs: 140 };
const COMMANDS: readonly Event[] = [
  { kind: 'command', id: 'command', timeMs: 30 },
  { kind: 'set-timer', id: 'fires', timeMs: 40, delayMs: 100 },
  { kind: 'set-timer', id: 'cancelled', timeMs: 50, delayMs: 100 },
  { kind: 'cancel-timer', id: 'cancel', timeMs: 60, cancelled: 'cancelled' },
  { kind: 'send', id: 'letter', timeMs: 65 },
  { kind: 'delivered', id: 'letter', timeMs: 67, receipt: 'signed' },
];

/** The journals of two processes that have followed these writes and events without a mistake. */
function runOf(writes = WRITES, unnumbered = [...COMMANDS, FIRE]): readonly JournalLine[] {
  const current = new Map<string, KeyVersion>();
  const watched = writes.map((write, at): Entry => {
    const versions = Object.entries(write).map(([key, value]) => {
      const version = (current.get(key)?.version ?? 0) + 1;
      return current.set(key, { key, value, version, revision: at + 1 }).get(key) as KeyVersion;
    });
    return { type: 'watched', versions };
  });
  const events = unnumbered.map((event, at) => ({
    version: 1,
    ...event,
    number: at + 1,
    index: 10 * at,
  }));
  const state = { keys: [...current.values()], events, ledger: LEDGER, pending: 0 };
  const live = Object.fromEntries(state.keys.map(({ key, value }) => [key, value]));
  const followed: Entry[] = [
    ...watched,
    { type: 'events', count: events.length, events },
    { type: 'statement', watched: 3, ledger: LEDGER },
    { type: 'state', live, ...state },
  ];
  return [
    ...CALLS,
    ...['a', 'b'].flatMap((process) => followed.map((entry) => line(210, entry, process))),
    line(220, { type: 'restored', point: { backupMs: 100 }, ...state }, 'r'),
  ];
}

const SOUND = runOf();
const withWrite = (write: Write) => runOf([...WRITES, write]);
const withEvents = (...events: Event[]) => runOf(WRITES, [...COMMANDS, ...events]);
const without = (isLeftOut: (one: JournalLine) => boolean) =>
  SOUND.filter((one) => !isLeftOut(one));
const isRevision = (one: JournalLine, revision: number) =>
  one.type === 'watched' && one.versions[0]?.revision === revision;

/** Changes the lines of one type, in the journals of these processes. */
function changed<Type extends Entry['type']>(
  type: Type,
  processes: string,
  change: (one: LineOf<Type>) => object,
): readonly JournalLine[] {
  const isChosen = (one: JournalLine) => one.type === type && processes.includes(one.process);
  return SOUND.map((one) => (isChosen(one) ? { ...one, ...change(one as LineOf<Type>) } : one));
}

const findingsOf = (journal: readonly JournalLine[]) => judge(readHistory(journal));

describe('the judge of a soak test', () => {
  it.each([
    ['a sound run', SOUND],
    ['a write with an unknown outcome that was applied', withWrite({ key: { id: 'timed-out' } })],
    [
      'a backup that lacks what was confirmed after it began',
      changed('restored', 'r', ({ keys }) => ({ keys: keys.slice(0, -1) })),
    ],
    [
      'a timer that fires at another time in the restored cluster',
      changed('restored', 'r', ({ events }) => ({
        events: events.with(-1, { ...FIRE, number: 7, timeMs: 999 }),
      })),
    ],
    [
      'a watch that began late, in a process that was killed',
      [
        ...SOUND,
        ...SOUND.filter((one) => isRevision(one, 2))
          .slice(0, 1)
          .map((one) => ({ ...one, process: 'c' })),
      ],
    ],
  ])('accepts %s', (_, journal) => {
    expect(findingsOf(journal)).toEqual([]);
  });

  it.each([
    [
      'a: the watch has ended',
      [...SOUND, line(1, { type: 'failure', message: 'the watch has ended' })],
    ],
    ['the run is incomplete: it has no restored line', without(({ type }) => type === 'restored')],
    ['the run is incomplete: it has no state line', without(({ type }) => type === 'state')],
    [
      'the history of key lacks version 1',
      withWrite({ key: { id: 'timed-out' } }).filter((one) => !isRevision(one, 1)),
    ],
    [
      'the history of the machine lacks event 1',
      changed('events', 'ab', ({ events }) => ({ events: events.slice(1) })),
    ],
    ['set set (confirmed) was applied 0 times', runOf(WRITES.slice(1))],
    ['set set (confirmed) was applied 2 times', withWrite({ key: { id: 'set' } })],
    ['command command (confirmed) was applied 2 times', withEvents(FIRE, COMMANDS[0] as Event)],
    ['job-run run (unknown) was applied 2 times', withWrite({ job: { id: 'run' } })],
    ['fenced-write stale (not-applied) was applied 1 times', withWrite({ key: { id: 'stale' } })],
    ['ghost was applied, and is in no journal', withWrite({ key: { id: 'ghost' } })],
    [
      'revision 5 has changed the sum of balances by 2',
      withWrite({ to: { id: 'timed-out', balance: 7 } }),
    ],
    ['a: the balances in live add up to 5', changed('live', 'a', () => ({ total: 5 }))],
    ['timer fires has fired 0 times, and was cancelled 0 times', withEvents()],
    ['timer fires has fired 2 times, and was cancelled 0 times', withEvents(FIRE, FIRE)],
    [
      'timer cancelled has fired 1 times, and was cancelled 1 times',
      withEvents(FIRE, { ...FIRE, id: 'cancelled' }),
    ],
    ['timer fires has fired early', withEvents({ ...FIRE, timeMs: 139 })],
    ['timer ghost has ended, and was never set', withEvents(FIRE, { ...FIRE, id: 'ghost' })],
    ['token 2 was granted twice', changed('grant', 'a', () => ({ token: 2 }))],
    [
      'token 1 was granted after a larger one',
      changed('grant', 'a', ({ token }) => ({ token: 3 - token })),
    ],
    [
      'a write with token 1 follows one with token 2',
      withWrite({ fenced: { id: 'stale', token: 1 } }),
    ],
    [
      'stale was applied, although its lock had passed to another holder',
      withWrite({ fenced: { id: 'stale', token: 1 } }),
    ],
    ['no write of a paused holder was fenced', changed('fault', 'a', () => ({ action: 'kill' }))],
    [
      'no write of a paused holder was fenced',
      changed('ending', 'a', () => ({ code: 'ERR_CLOSED' })),
    ],
    [
      'the run that was due at 60 was recorded 2 times',
      withWrite({ job: { id: 'repeated-run', dueMs: 60 } }),
    ],
    [
      'b: the watch departs from the history at revision 3',
      without((one) => one.process === 'b' && isRevision(one, 2)),
    ],
    [
      'b: the watch departs from the history at revision 4',
      [...SOUND, ...SOUND.filter((one) => one.process === 'b' && isRevision(one, 4))],
    ],
    [
      'b: the watch has not delivered the last revision',
      without((one) => one.process === 'b' && isRevision(one, 4)),
    ],
    [
      'a: the live query has gone back to 4',
      [...SOUND, line(211, { type: 'events', count: 4, events: [] })],
    ],
    [
      'a: event 1 differs from the history',
      changed('events', 'a', ({ events }) => ({ events: [{ ...events[0], timeMs: 0 }] })),
    ],
    [
      'b: the live query has not delivered the last result',
      changed('events', 'b', () => ({ count: 4 })),
    ],
    ['b ends with other keys', changed('state', 'b', ({ keys }) => ({ keys: keys.slice(1) }))],
    ['b ends with other values in live', changed('state', 'b', () => ({ live: {} }))],
    [
      'b ends with another state of the machine',
      changed('state', 'b', ({ events }) => ({ events: events.slice(0, -1) })),
    ],
    ['b ends with another state of the machine', changed('state', 'b', () => ({ pending: 1 }))],
    [
      'r: the restored keys are not those of revision 4',
      changed('restored', 'r', ({ keys }) => ({ keys: keys.slice(1) })),
    ],
    [
      'r: the restored machine is not that of event 6',
      changed('restored', 'r', ({ events }) => ({ events: events.toSpliced(1, 1) })),
    ],
    [
      'r: the restore lacks move, confirmed before its target',
      changed('restored', 'r', ({ keys }) => ({ keys: keys.slice(0, 1) })),
    ],
    [
      'r: the restore lacks cancel, confirmed before its target',
      changed('restored', 'r', ({ events }) => ({ events: events.slice(0, 3) })),
    ],
    ['no job-run was ever applied', runOf(WRITES.toSpliced(2, 1))],
    ['no job-run was applied for over 120 s', changed('end', 'a', () => ({ atMs: 121_000 }))],
    ['a: no set was applied for over 120 s', changed('end', 'a', () => ({ atMs: 121_000 }))],
  ])('reports "%s"', (finding, journal) => {
    expect(findingsOf(journal)).toContain(finding);
  });
});

describe('the judge of the ledger and of restores', () => {
  const read = (change: object) =>
    changed('statement', 'a', () => ({ ledger: { ...LEDGER, ...change } }));
  const restored = (change: object) => changed('restored', 'r', () => change);
  const called = (id: string, change: object) =>
    changed('call', 'a', (one) => (one.id === id ? change : {}));
  const paid = (change: (payment: Payment) => object) =>
    changed('state', 'b', () => ({ ledger: { ...LEDGER, payments: PAYMENTS.map(change) } }));
  const early = { count: 1, balances: [-5, 5], payments: PAYMENTS.slice(0, 1) };

  it.each([{ until: 51 }, { until: 50, lastEvent: 6 }, { untilMs: 140 }])(
    'accepts a sound restore to %j',
    (point) => {
      expect(findingsOf(restored({ point }))).toEqual([]);
    },
  );

  it.each([
    ['lone was applied, although its command throws', called('lone', { throws: true })],
    ['the result of lone differs from the history', paid((one) => ({ ...one, receipt: '' }))],
    ['payment 1 has seen a wrong balance', paid((one) => ({ ...one, left: 0 }))],
    [
      'second was applied before first, which was called first',
      paid((one) => ({ ...one, number: 4 - one.number })),
    ],
    ['a: the balances of the ledger add up to -1', read({ balances: [-3, 2] })],
    ['a: the balances are not those after payment 3', read({ balances: [-3, 3] })],
    ['a: the payments up to 3 differ from the history', read({ payments: early.payments })],
    ['a: a read lacks the watched payment 3', read(early)],
    ['b ends with another ledger', changed('state', 'b', () => ({ ledger: early }))],
    [
      'r: the restore ends at event 6, and not at 5',
      restored({ point: { until: 50, lastEvent: 5 } }),
    ],
    [
      'r: the restore lacks first, but has a later call',
      restored({ point: { until: 51 }, ledger: early }),
    ],
    [
      'r: the restore lacks first, confirmed before its target',
      restored({ point: { untilMs: 1000 }, ledger: early }),
    ],
    ['r: the restore has fresh, called after its target', restored({ point: { untilMs: -400 } })],
  ])('reports "%s"', (finding, journal) => {
    expect(findingsOf(journal)).toContain(finding);
  });
});

describe('the judge of messages and releases', () => {
  const findings = (events, ...more) => judge(readHistory([...runOf(WRITES, events), ...more]));
  const [sent, delivered] = [COMMANDS.slice(0, -1), COMMANDS.at(-1)];

  it('finds a message that is lost, ends twice, or has a receipt from nowhere', () => {
    expect(findings([...sent, FIRE])).toContain('message letter has the events send');
    expect(findings([...COMMANDS, delivered, FIRE]).join()).toContain('delivered, delivered');
    expect(findings([...sent, { ...delivered, receipt: 'x' }, FIRE]).join()).toContain(
      'no handler',
    );
  });

  it('finds a release that never ran, and a version that went back', () => {
    const release = line(90, { type: 'release', version: 2 });
    expect(findings([...COMMANDS, FIRE], release)).toEqual(['version 2 never ran']);
    expect(findings([...COMMANDS, { ...FIRE, version: 0 }]).join()).toContain('earlier version');
  });
});
