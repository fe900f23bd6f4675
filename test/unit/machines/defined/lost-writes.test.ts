// A write that cannot be stored fails its step.
import { promiseHooks } from 'node:v8';
import { defineMachine, LargeMap, partsOf } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DEFINITION } from '../../../../src/machines/definition/check-definition.ts';
import { openReply } from '../../../../src/machines/envelopes/open-reply.ts';
import { migrateOnce } from '../../../../src/machines/releases/migration.ts';
import { bareScope } from '../../../../src/machines/values/bare-scope.ts';
import { withIndexScope } from '../../../../src/machines/values/large-map/index-scope.ts';
import { onManualClock, recordingLogger } from '../../../support/open-cluster/members.ts';

const ENTRY = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
const rows = { k: { n: 1, list: [{}] }, one: { n: 1 }, empty: {}, list: [1], set: new Set() };
const indexes = { id: { fields: ['id'], unique: true } };
const state = () => ({
  calls: 0,
  plain: new Map(),
  array: [],
  map: new LargeMap(Object.entries(rows), { indexes }),
});

/** Runs `write` after another change and a message. */
function outcomeOf(write) {
  const go = (draft, _, context) => {
    context.enqueue('mail', draft.calls++);
    write({ ...draft, context });
  };
  const parts = { state, commands: { go }, outbox: { mail: {} }, timers: { ring() {} } };
  const defined = defineMachine(parts);
  const machine = defined.create();
  const [before, warnings] = [machine.digest(), []];
  const scope = { ...bareScope((_, text) => warnings.push(text)), supports: () => true };
  const reply = withIndexScope(scope, () => machine.apply(defined.call('go'), ENTRY), undefined);
  try {
    openReply('go', reply);
    return warnings.length === 0 ? 'stored' : `warned: ${warnings}`;
  } catch ({ code, message }) {
    expect(machine.digest()).toBe(before);
    return `${code}: ${message}`;
  }
}

const update =
  (change, key = 'k') =>
  ({ map }) =>
    map.update(key, (row) => change(row, map));
const caught = (write) => (given) => expect(() => write(given)).toThrow();
const afterUpdate =
  (change) =>
  ({ map }) => {
    const kept = [];
    map.update('k', (row) => void kept.push(row));
    change(kept[0], map);
  };

test.each([
  ['returned an object', update(({ list }) => ({ list }))],
  ['returned an object', update((row) => row.list.pop() && { ...row, n: 2 })],
  ['returned an object', update((list) => list.filter((n) => n > 1), 'list')],
  ['returned an object', update(() => new Set([1]), 'set')],
  ['returned an object', update((row) => ({ n: 0, left: row.n }), 'one')],
  ['changed after update', afterUpdate((row) => row.n++)],
  ['changed after update', afterUpdate((row) => row.list.pop())],
  ['changed after update', afterUpdate((row, map) => row.n++ && map.update('k', () => undefined))],
  ['changed after set', afterUpdate((row, map) => map.set('k', row) && row.n++)],
  ['caught', caught(({ map }) => map.set('k', new URL('a:b')))],
  ['caught', caught(({ map }) => map.set(7, {}))],
  ['caught', caught(({ map }) => map.delete(7))],
  ['caught', caught(update(() => 0, 7))],
  ['caught', caught(update((row) => row.list.push(Symbol())))],
  ['caught', caught(({ map }) => map.get('k').n++)],
  ['caught', caught(({ plain }) => plain.set({}, 1))],
  ['caught', caught(({ array }) => Object.assign(array, { name: 1 }))],
  ['caught', caught(({ context }) => context.enqueue('mail', new URL('a:b')))],
  ['caught', caught(({ context }) => context.after(Number.NaN, 'ring'))],
])('lost write %# (%s) fails its step', (text, write) => {
  expect(outcomeOf(write)).toMatch(new RegExp(`^ERR_COMMAND_ENCODING: .*${text}`));
});

test('a strict step fails even if it catches the error for an oversized message', () => {
  const write = caught(({ context }) => context.enqueue('mail', 'x'.repeat(3e6)));
  expect(outcomeOf(write)).toMatch(/^ERR_COMMAND_TOO_LARGE/);
});

test.each([
  update((row) => ({ ...row, paidAt: 1 })),
  update((row) => ({ ...row, paidAt: 1 }), 'one'),
  update((row) => ({ ...row, paidAt: 1 }), 'empty'),
  update((row) => ({ ...row, n: 0, paidAt: 7 }), 'one'),
  update((row) => ({ ...row, n: 0, before: row.n })),
])('returned row %# is refused', (write) => {
  expect(outcomeOf(write)).toMatch(/^ERR_COMMAND_ENCODING/);
});

test.each([
  ['a promise', ({ array }) => [1].map(async (n) => array.push(n))],
  ['its own update', update((row, map) => map.set('k', { ...row, n: ++row.n }))],
  ['its own update', update((_, map) => map.update('k', (row) => row.n++))],
])('write %# (%s) is reported', (text, write) => {
  expect(outcomeOf(write)).toContain(text);
});

test.each([
  update((row) => row.list.sort()),
  update((row) => Object.assign(row, { n: 3 })),
  update((_, map) => map.delete('k')),
  update((row, map) => map.set('other', { n: row.n })),
  ({ map, plain }) => map.update('k', (row) => plain.set('n', row.n)),
  afterUpdate((row, map) => row.n++ && map.set('k', row)),
  afterUpdate((row, map) => row.n++ && map.delete('k')),
  caught(({ map }) => map.set('a', { id: 1 }).set('b', { id: 1 })),
])('correct write %# is stored without a warning', (write) => {
  expect(outcomeOf(write)).toBe('stored');
});

test('a dropped promise fails only its own call, and an async logger fails none', async () => {
  const { onInit } = promiseHooks;
  const stops = [];
  const hook = vi.spyOn(promiseHooks, 'onInit').mockImplementation((note) => {
    stops.push(vi.fn(onInit(note)));
    return stops.at(-1);
  });
  onTestFinished(() => hook.mockRestore());
  const commands = {
    // Vitest fails the run if the late use of the table is an unhandled rejection.
    drop: ({ array }) => void [1].map(async (n) => array.push(await n)),
    warn: ({ plain }) => plain,
  };
  const logger = { ...recordingLogger().logger, warn: vi.fn(async () => undefined) };
  const machines = { box: defineMachine({ strict: true, state, commands }) };
  const { cluster, settled } = await onManualClock(0, { machines, logger });
  const calls = ['warn', 'warn', 'drop', 'warn'].map((name) => cluster.machines.box[name]());
  const ends = await settled(Promise.allSettled(calls));
  expect(ends.map(({ status }) => status === 'rejected')).toEqual([false, false, true, false]);
  expect(logger.warn).toHaveBeenCalled();
  expect(new Set(stops.map((stop) => stop.mock.calls.length))).toEqual(new Set([1]));
});

test.each([
  ['changed after update', afterUpdate((row) => row.n++)],
  ['a promise', () => void Promise.resolve()],
])('a strict migration fails for %s', (text, migrate) => {
  const previous = defineMachine({ strict: true, state, commands: {} });
  const next = defineMachine({ ...partsOf(previous), previous, migrate });
  expect(() => migrateOnce(next[DEFINITION], state(), 1, {})).toThrow(text);
});

/** Sets 20,000 rows, and changes the object of one row `delay` sets later. */
const changeLate =
  (changed, delay, isSetAgain = false) =>
  (next) => {
    const map = new LargeMap();
    const rows = Array.from({ length: 20_000 }, () => ({ n: 0 }));
    for (const [at, row] of rows.entries()) {
      map.set(`r${at}`, row);
      if (at === changed + delay) rows[changed].n++;
    }
    if (isSetAgain) map.set(`r${changed}`, rows[changed]);
    next.map = map;
  };

function migrateWith(migrate) {
  const previous = defineMachine({ state, commands: {} });
  const next = defineMachine({ ...partsOf(previous), previous, migrate });
  return migrateOnce(next[DEFINITION], state(), 1, {});
}

test.each([
  [999, 19_000],
  [1000, 0],
  [3096, 1000],
  [4095, 1000],
  [12_345, 1000],
])('a migration fails if it changes row %i after %i further sets', (changed, delay) => {
  const lost = `state.map.get("r${changed}") was changed after set`;
  expect(() => migrateWith(changeLate(changed, delay))).toThrow(lost);
  expect(migrateWith(changeLate(changed, delay, true)).map.get(`r${changed}`)).toEqual({ n: 1 });
});

test('a command fails if it changes any row of a new LargeMap after its set', () => {
  const go = changeLate(5000, 14_000);
  const defined = defineMachine({ state, commands: { go } });
  const reply = defined.create().apply(defined.call('go'), ENTRY);
  expect(() => openReply('go', reply)).toThrow('state.map.get("r5000") was changed after set');
});
