// Holds the ranges of a LargeMap equal to those of a plain model, across snapshots and repairs.
import assert from 'node:assert';
import { Readable } from 'node:stream';
import { defineMachine, LargeMap } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { test } from 'vitest';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import { ReceivedState } from '../../../../src/machines/hosting/state/received-state.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { fieldOf, IndexModel } from '../../../support/defined/index-model.ts';
import { recordingScope } from '../../../support/defined/index-scopes.ts';
import { howMany } from '../../../support/how-many.ts';
import { seededRandom } from '../../../support/seed.ts';

const context = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
const INDEXES = {
  a: { fields: ['a'] },
  ab: { fields: ['a', 'b'] },
  é: { fields: ['é'] },
  nested: { fields: [['in', 'a'], 'é'] },
  deep: { fields: [['in', 'more', 'x']] },
  dotted: { fields: ['in.a'] },
  u: { fields: ['u'], unique: true },
  ub: { fields: ['b', 'u'], unique: true },
};
const FIRST_INDEXES = { a: INDEXES.a, nested: INDEXES.nested, u: INDEXES.u };
const TEXTS = [
  '',
  '\0',
  'a',
  'a\0',
  'ab',
  'B',
  '~',
  '\x7f',
  'é',
  'я',
  '\u3fff',
  '\u4000',
  '\uD800',
];
const VALUES: Untyped[] = [
  [...TEXTS, '😀', '\uffff', 'x'.repeat(4000), `${'x'.repeat(4000)}y`],
  [false, true, 0, -0, 1, -1, 0.5, 127, 128, 2 ** 32, -1e300, Infinity, -Infinity, Number.NaN],
  [0n, 15n, 16n, -15n, -16n, 2n ** 70n, -(2n ** 70n)],
  [0, -5, 5, Number.NaN].map((ms) => new Date(ms)),
].flat();
const OTHERS = [undefined, null, [1], { a: 1 }, new Map([['a', 1]]), new Set([1]), Buffer.of(1)];
const QUIET = recordingScope(12);
const Holder = defineMachine({
  state: () => new LargeMap<Untyped>([], { sorted: true, indexes: FIRST_INDEXES }),
  commands: {},
});

function drawer(seed: number, keys: number) {
  const prng = createPrng(seed);
  const below = (count: number) => Math.floor(nextFloat(prng) * count);
  const pick = <T>(list: readonly T[]) => list[below(list.length)] as T;
  const key = () => (below(10) === 0 ? pick(TEXTS) : `k${below(keys)}`);
  const field = () => (below(8) === 0 ? pick(OTHERS) : below(3) ? pick(VALUES) : below(20));
  const value = () => {
    if (below(30) === 0) return field();
    const a = field();
    // The names and the objects in `before` make later ones references.
    const before = pick([0, 0, { b: 1, a }, [a, 1.5], Object.assign([], { 3: 2n }), OTHERS]);
    const inner = pick([
      { a: field(), more: { x: field() } },
      { more: before, a },
      before,
      field(),
    ]);
    const fields = {
      before,
      a,
      in: inner,
      'in.a': below(3),
      b: field(),
      é: below(3),
      u: below(2 * keys),
    };
    const some = Object.entries(fields).filter(() => below(10) > 0);
    return Object.assign(below(9) ? {} : Object.create(null), Object.fromEntries(some));
  };
  const range = (model: IndexModel) => {
    const [index, { fields }] = pick([...model.indexes]);
    const sample = model.entries.get(key());
    const usable = (each: unknown) => (IndexModel.accepts(each) ? each : pick(VALUES));
    const equals = fields.slice(0, below(3)).map((name) => usable(fieldOf(sample, name)));
    const isByKey = equals.length === fields.length;
    const options: Untyped = { reverse: below(2) === 0 };
    if (index !== null) options.index = index;
    if (equals.length > 0) options.equals = equals.length > 1 || below(2) ? equals : equals[0];
    const type = typeof pick(VALUES);
    const bounds = VALUES.filter((each) => typeof each === type || below(100) === 0);
    for (const bound of ['gt', 'gte', 'lt', 'lte']) {
      if (below(5) === 0) options[bound] = isByKey ? key() : pick(bounds);
    }
    if (below(5) === 0) options.prefix = pick([...TEXTS, 'k1', '\uD83D']);
    if (isByKey && below(4) === 0) options.after = key();
    return options;
  };
  return { below, key, pick, range, value };
}

function outcomeOf(work: () => unknown): unknown {
  try {
    work();
    return 'done';
  } catch (error) {
    return (error as Untyped).code;
  }
}

function change(map: Untyped, model: IndexModel, draw: Untyped, deletes: number): void {
  const [key, value, name] = [draw.key(), draw.value(), draw.pick(Object.keys(INDEXES))];
  const rare = [
    (each) => each.addIndex(name, INDEXES[name]),
    (each) => each.addIndex(name, INDEXES[name]),
    (each) => each.dropIndex(name),
    (each) => [each.setSorted(false), each.setSorted(true)],
    (each) => name === 'a' && each.clear(),
  ][draw.below(2500)];
  const isDeletion = draw.below(10) < deletes;
  const work = rare ?? ((each) => (isDeletion ? each.delete(key) : each.set(key, value)));
  assert.equal(
    outcomeOf(() => QUIET.run(() => work(map))),
    outcomeOf(() => work(model)),
  );
}

/** Reads a range in pages, each from another of these maps. */
function compare(maps: Untyped[], model: IndexModel, draw: Untyped): void {
  const options = draw.range(model);
  const refusal = outcomeOf(() => model.keysIn(options));
  if (refusal !== 'done')
    return assert.equal(
      outcomeOf(() => [...maps[0].range(options)]),
      refusal,
    );
  const keys: string[] = [];
  let cursor: string | undefined;
  do {
    const limit = draw.pick([0, 1, 7, 200, 200, undefined]);
    const page = draw.pick(maps).range({ ...options, cursor, limit });
    const entries = [...page];
    cursor = page.cursor;
    assert.ok(cursor === undefined || entries.length === limit);
    assert.ok((cursor?.length ?? 0) < 3000);
    keys.push(...entries.map(([key]) => key));
  } while (cursor !== undefined);
  assert.deepEqual(keys, model.keysIn(options));
}

async function restored(parts: readonly Buffer[]) {
  const machine: Untyped = Holder.create();
  for (const [at, part] of parts.entries()) {
    const meta = { ...context, hasMore: at < parts.length - 1 };
    await machine[at === 0 ? 'restore' : 'restoreChanges'](Readable.from([part]), meta);
  }
  return machine;
}

async function repaired(source: Untyped) {
  const machine: Untyped = Holder.create();
  const received = new ReceivedState(machine, new ManualClock());
  for (const chunk of source.capture('copy').next().value.chunks) received.add(chunk);
  await received.restore(async () => undefined);
  return machine;
}

test('ranges equal those of a plain model, across snapshots, their parts and repairs', async () => {
  const random = seededRandom();
  for (let run = 0; run < howMany(2, 20); run++) {
    const draw = drawer(Math.floor(random() * 2 ** 32), run % 2 === 0 ? 1200 : 40);
    const model = new IndexModel(FIRST_INDEXES);
    let machine: Untyped = Holder.create();
    const parts: Buffer[] = [];
    for (let part = 0; part < 8; part++) {
      const deletes = part % 4 === 3 ? 10 : 2;
      for (let left = draw.below(2500); left > 0; left--)
        change(machine.state, model, draw, deletes);
      const source = (part > 0 && machine.changesSince(1)) || machine.snapshot();
      parts.push(Buffer.concat([...source]));
      const all = [machine, await restored(parts), await repaired(machine)];
      for (const each of all) assert.equal(each.digest(), machine.digest());
      const maps = all.map(({ state }) => state);
      for (let left = 25; left > 0; left--) compare(maps, model, draw);
      machine = draw.pick([machine, ...all]);
    }
  }
});

test('pages over long values and keys skip no entry while entries are deleted', () => {
  const random = seededRandom();
  for (let run = 0; run < howMany(20, 1000); run++) {
    const { below, pick } = drawer(Math.floor(random() * 2 ** 32), 0);
    const long = (end: unknown) => `${pick(['a', 'ÿ']).repeat(pick([2, 600, 2500, 2500]))}${end}`;
    const map = new LargeMap<Untyped>([], { indexes: { a: 'a' } });
    for (let at = 0; at < 60; at++) map.set(below(4) ? `k${at}` : long(at), { a: long(below(6)) });
    const options = { index: 'a', reverse: below(2) === 0 };
    const keysFrom = (cursor?: string) =>
      [...map.range({ ...options, cursor })].map(([key]) => key);
    const all = keysFrom();
    const count = 1 + below(50);
    const page = map.range({ ...options, limit: count });
    assert.equal([...page].length, count);
    const { cursor } = page;
    for (const key of all) if (below(2) === 0) map.delete(key);
    const rest = all.slice(count).filter((key) => map.has(key));
    const found = keysFrom(cursor);
    const isExact = all.slice(count - 1, count + 1).some((key) => map.has(key));
    assert.deepEqual(isExact ? found : found.slice(found.length - rest.length), rest);
  }
});
