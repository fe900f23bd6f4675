// Holds the ranges of a LargeMap equal to those of a plain model, across snapshots and repairs.
import assert from 'node:assert';
import { Readable } from 'node:stream';
import { defineMachine, LargeMap } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { test } from 'vitest';
import { ReceivedState } from '../../../../src/cluster/machines/received-state.ts';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { IndexModel } from '../../../support/defined/index-model.ts';
import { howMany } from '../../../support/how-many.ts';
import { seededRandom } from '../../../support/seed.ts';

const context = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
const INDEXES = {
  a: { fields: ['a'] },
  ab: { fields: ['a', 'b'] },
  é: { fields: ['é'] },
  u: { fields: ['u'], unique: true },
  ub: { fields: ['b', 'u'], unique: true },
};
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
const Holder = defineMachine({
  state: () => new LargeMap<Untyped>([], { sorted: true, indexes: { a: 'a', u: INDEXES.u } }),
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
    const fields = { before, a, b: field(), é: below(3), u: below(2 * keys) };
    const some = Object.entries(fields).filter(() => below(10) > 0);
    return Object.assign(below(9) ? {} : Object.create(null), Object.fromEntries(some));
  };
  const range = (model: IndexModel) => {
    const [index, { fields }] = pick([...model.indexes]);
    const sample = model.entries.get(key());
    const usable = (each: unknown) => (IndexModel.accepts(each) ? each : pick(VALUES));
    const equals = fields.slice(0, below(3)).map((name) => usable(sample?.[name]));
    const isByKey = equals.length === fields.length;
    const options: Untyped = { reverse: below(2) === 0 };
    if (index !== null) options.index = index;
    if (equals.length > 0) options.equals = equals.length > 1 || below(2) ? equals : equals[0];
    for (const bound of ['gt', 'gte', 'lt', 'lte']) {
      if (below(5) === 0) options[bound] = isByKey ? key() : pick(VALUES);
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
    outcomeOf(() => work(map)),
    outcomeOf(() => work(model)),
  );
}

/** Reads a range in pages, each from another of these maps. */
function compare(maps: Untyped[], model: IndexModel, draw: Untyped): void {
  const options = draw.range(model);
  const keys: string[] = [];
  let cursor: string | undefined;
  do {
    const limit = draw.pick([0, 1, 7, 200, 200, undefined]);
    const page = draw.pick(maps).range({ ...options, cursor, limit });
    const entries = [...page];
    cursor = page.cursor;
    assert.ok(cursor === undefined || entries.length === limit);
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
  await received.restore(context as never, async () => undefined);
  return machine;
}

test('ranges equal those of a plain model, across snapshots, their parts and repairs', async () => {
  const random = seededRandom();
  for (let run = 0; run < howMany(2, 100); run++) {
    const draw = drawer(Math.floor(random() * 2 ** 32), run % 2 === 0 ? 1200 : 40);
    const model = new IndexModel({ a: INDEXES.a, u: INDEXES.u });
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
