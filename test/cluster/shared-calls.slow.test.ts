// The commands that one process sends to a transactional machine in one turn share a log entry.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { sharedCallOf } from '../../src/machines/index.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { fetchSigned } from '../support/http/own-token.ts';
import { listen } from '../support/http/served.ts';
import { listOf, onManualClock, open } from '../support/open-cluster/members.ts';

const NOTES = {
  state: () => ({ notes: [], map: new LargeMap() }),
  commands: {
    note(state, input, { index }) {
      state.notes.push([input.n, index, 'x'.repeat(input.bytes ?? 0)]);
      if (input.throws) throw new Error(`no ${input.n}`);
      if (input.indexes) state.map.addIndex('n', { fields: ['n'] });
      return input.n;
    },
  },
  queries: { all: ({ notes }) => notes.map(([n, index]) => [n, index]) },
};
const Notes = defineMachine({ ...NOTES, transactional: true });
const upTo = (count) => Array.from({ length: count }, (_, n) => n);
const ended = (calls) => Promise.all(calls.map((call) => call.catch((error) => error)));

/** A new machine takes few commands at once, until it knows how much memory they need. */
async function warm(machine = Notes) {
  const cluster = await releasing(machine);
  const { box, member, run } = cluster;
  await cluster.lead('a');
  await run(Promise.all(upTo(200).map(() => box('a').note({ n: -1 }))));
  for (const id of ['b', 'w1']) await run(box(id).note({ n: -1 }));
  const applied = () => member('a').node.status().applied;
  const rows = async () => (await run(box('a').all())).filter(([n]) => n >= 0);
  return { ...cluster, applied, rows, numbers: async () => (await rows()).map(([n]) => n) };
}

test.each(['a', 'b', 'w1'])('each command from %s has its own result and index', async (id) => {
  const { applied, box, rows, run } = await warm();
  const before = applied();
  const ends = await run(ended(upTo(100).map((n) => box(id).note({ n, throws: n % 7 === 3 }))));
  expect(applied() - before).toBeLessThan(10);
  expect(ends.map((end) => end.message ?? end)).toEqual(
    upTo(100).map((n) => (n % 7 === 3 ? `no ${n}` : n)),
  );
  const kept = await rows();
  expect(kept.map(([n]) => n)).toEqual(upTo(100).filter((n) => n % 7 !== 3));
  const indexes = kept.map(([, index]) => index);
  expect(indexes).toEqual([...new Set(indexes)].sort((one, other) => one - other));
});

test.each([
  ['changes that fill several entries', () => ({ bytes: 12_000 })],
  ['a command that needs most of an entry', (n) => ({ bytes: n === 40 ? 1_000_000 : 2000 })],
  ['a command that adds an index', (n) => ({ indexes: n === 40 })],
  ['a long input', (n) => ({ text: 'x'.repeat(n === 40 ? 5000 : 0) })],
])('%s: all commands run once, and no later one overtakes', async (_, more) => {
  const { box, clock, numbers, run } = await warm();
  const note = (n) => box('w1').note({ n, ...more(n) });
  const first = upTo(150).map(note);
  const later = new Promise((resolve) => clock.soon(() => resolve(note(150))));
  expect(await run(Promise.all([...first, later]))).toEqual(upTo(151));
  expect(await numbers()).toEqual(upTo(151));
});

test('a command that is too large fails alone', async () => {
  const { box, numbers, run } = await warm();
  const calls = upTo(5).map((n) => box('b').note({ n, bytes: n === 2 ? 2 ** 20 : 0 }));
  const ends = await run(ended(calls));
  expect(ends.map((end) => end.code ?? end)).toEqual([0, 1, 'ERR_COMMAND_TOO_LARGE', 3, 4]);
  expect(await numbers()).toEqual([0, 1, 3, 4]);
});

test('a command that the leader lacks is refused alone', async () => {
  const { box, deploy, numbers, run } = await warm();
  const commands = { ...NOTES.commands, more: () => 'more' };
  await deploy('b', defineMachine({ ...NOTES, commands, transactional: true }));
  const { more, note } = box('b');
  await run(note({ n: -1 }));
  const ends = await run(ended([note({ n: 0 }), note({ n: 1 }), more(), note({ n: 2 })]));
  expect(ends.map((end) => end.code ?? end)).toEqual([0, 1, 'ERR_VERSION_UNSUPPORTED', 2]);
  expect(await numbers()).toEqual([0, 1, 2]);
});

test('an abort ends one command, and tells whether that may still run', async () => {
  const { box, clock, numbers, run } = await warm();
  await run(Promise.all(upTo(3).map(() => box('b').note({ n: -1 }))));
  await clock.advance(1);
  const [early, late] = [new AbortController(), new AbortController()];
  const signals = [undefined, early.signal, late.signal, undefined];
  const ends = ended(signals.map((signal, n) => box('b').note({ n }, { signal })));
  early.abort();
  queueMicrotask(() => late.abort());
  expect(await run(ends)).toMatchObject([
    0,
    { code: 'ERR_ABORTED', outcome: 'not-applied' },
    { code: 'ERR_ABORTED', outcome: 'unknown' },
    3,
  ]);
  expect(await numbers()).toEqual([0, 2, 3]);
});

test.each([
  ['one signal', () => true, []],
  ['signals of their own', (n) => n % 2 === 0, [1, 3, 5]],
])('without a leader, aborted commands with %s are withdrawn', async (_, isAborted, applied) => {
  const { box, clock, heal, isolate, numbers, run } = await warm();
  isolate('b');
  await clock.advance(4000);
  const stop = new AbortController();
  const signalOf = (n) => (isAborted(n) ? stop : new AbortController()).signal;
  const ends = ended(upTo(6).map((n) => box('b').note({ n }, { signal: signalOf(n) })));
  await clock.advance(200);
  stop.abort();
  heal();
  const outcomes = (await run(ends)).map((end) => end.outcome ?? end);
  expect(outcomes).toEqual(upTo(6).map((n) => (isAborted(n) ? 'not-applied' : n)));
  await clock.advance(3000);
  expect(await numbers()).toEqual(applied);
});

test('without a leader, each command ends at its own timeout', async () => {
  const { box, clock, run, stop } = await warm();
  await stop('a');
  await stop('c');
  await clock.advance(5000);
  const timed = (timeoutMs) => {
    const startMs = clock.now();
    return box('b')
      .note({ n: 0 }, { timeoutMs })
      .catch(({ outcome }) => [outcome, Math.round((clock.now() - startMs) / 100) * 100]);
  };
  const first = [3000, 200, 200, 5000, 5000].map(timed);
  await clock.advance(10);
  const behind = [300, undefined].map(timed);
  expect(await run(Promise.all([...first, ...behind]))).toEqual(
    [3000, 200, 200, 5000, 5000, 300, 10_000].map((ms) => ['not-applied', ms]),
  );
});

test('a release that adds the option keeps the order before and after the move', async () => {
  const Old = defineMachine(NOTES);
  const { applied, box, clock, deploy, lead, numbers, run } = await warm(Old);
  const New = defineMachine({ ...NOTES, version: 2, previous: Old, transactional: true });
  const burst = (from) => run(Promise.all(upTo(50).map((n) => box('b').note({ n: from + n }))));
  await deploy('b', New);
  await burst(0);
  await deploy('ac', New);
  await clock.advance(10_000);
  await lead('a');
  await burst(50);
  await burst(100);
  const before = applied();
  await burst(150);
  expect(applied() - before).toBeLessThan(10);
  expect(await numbers()).toEqual(upTo(200));
});

test('a shared call runs nothing but commands', async () => {
  const { member, numbers, run } = await warm();
  const note = (n) => ['note', 1, { n }];
  for (const [n, other] of [['all', 0, undefined], ['', 1, { type: 'patch' }], null].entries()) {
    const call = sharedCallOf([note(n), other, note(9)]);
    const sent = member('b').proposer.propose({ type: 'machine', machine: 'box', call });
    expect((await run(sent)).result).toEqual([0, [[0, n]]]);
  }
  expect(await numbers()).toEqual([0, 1, 2]);
});

test('the statistics count each command', async () => {
  const { cluster, settled } = await onManualClock(0, { machines: { box: Notes } });
  const { note } = cluster.machines.box;
  for (const n of upTo(10)) await settled(note({ n }));
  await settled(ended(upTo(10).map((n) => note({ n, throws: n > 6 }))));
  const { url } = await listen(cluster.handler);
  const metrics = await (await fetchSigned(`${url}/metrics`)).text();
  expect(metrics).toMatch(/calls_total.*"note".* 20$/m);
  expect(metrics).toMatch(/errors_total.*"note".* 3$/m);
});

test('a close at once drops no command', async () => {
  const machines = { box: defineMachine(NOTES) };
  const options = { ...(await listOf('a'))('a'), machines };
  const first = await open(options);
  await first.machines.box.note({ n: 0 });
  const ends = ended([1, 2, 3].map((n) => first.machines.box.note({ n })));
  await first.close();
  await ends;
  const rows = await (await open(options)).machines.box.all();
  expect(rows.map(([n]) => n)).toEqual(upTo(4));
});

test('a close drops no command that waits behind a shared call', async () => {
  const options = { ...(await listOf('a'))('a'), machines: { box: Notes } };
  const first = await open(options);
  const note = (n) => first.machines.box.note({ n });
  await note(0);
  const shared = ended([1, 2, 3].map(note));
  await Promise.resolve();
  const behind = ended([4, 5, 6].map(note));
  await first.close();
  await Promise.all([shared, behind]);
  const rows = await (await open(options)).machines.box.all();
  expect(rows.map(([n]) => n)).toEqual(upTo(7));
});

test('without a leader, a close ends the commands in and behind a shared call', async () => {
  const { box, clock, member, run, stop } = await warm();
  await stop('a');
  await stop('c');
  await clock.advance(5000);
  const burst = () => ended(upTo(3).map((n) => box('b').note({ n })));
  const shared = burst();
  await clock.advance(10);
  const behind = burst();
  const startMs = clock.now();
  await run(member('b').close());
  expect(clock.now() - startMs).toBeLessThan(2000);
  expect([...(await shared), ...(await behind)]).toMatchObject(
    upTo(6).map(() => ({ code: 'ERR_CLOSED', outcome: 'not-applied' })),
  );
});

test('four due timers fire for each command of a shared call', async () => {
  const { box, run } = await warm(
    defineMachine({
      transactional: true,
      state: () => ({ rings: [] }),
      timers: { ring: ({ rings }) => void rings.push(1) },
      commands: {
        note({ rings }, { timers = 0 }, { after }) {
          for (const _ of upTo(timers)) after(0, 'ring');
          return rings.length;
        },
      },
    }),
  );
  // A tick would fire all of them.
  const calls = upTo(21).map((n) => box('a').note({ timers: n === 0 ? 100 : 0 }));
  expect((await run(Promise.all(calls))).at(-1)).toBe(80);
});

test('a call from inside a machine is refused, even while other calls gather', async () => {
  const note = (n) => cluster.machines.notes.note({ n }).catch(({ code }) => code);
  let release: () => void;
  const others = new Promise<void>((resolve) => {
    release = resolve;
  }).then(() => Promise.all(upTo(3).map(note)));
  const caller = () => ({
    async apply(isCalling) {
      await null;
      if (!isCalling) return undefined;
      release();
      await null;
      return note(9);
    },
    snapshot: () => new Uint8Array(0),
    restore() {},
  });
  const { cluster, settled } = await onManualClock(0, { machines: { notes: Notes, caller } });
  await settled(note(-1));
  for (const _ of upTo(2)) await settled(cluster.machines.caller.propose(false));
  expect((await settled(cluster.machines.caller.propose(true))).result).toBe('ERR_INVALID_OPTION');
  expect(await settled(others)).toEqual(upTo(3));
});
