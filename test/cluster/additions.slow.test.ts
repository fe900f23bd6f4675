// A strict machine gets the fields and indexes that a release adds to `state`.
import { defineMachine, LargeMap } from 'coxswain';
import { nodeReadings } from 'coxswain/monitor';
import { expect, test } from 'vitest';
import { CITY, EMAIL, openShop, shopWith } from '../support/cluster/growing-shop.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { expectAlert, metricsPage } from '../support/scrapes.ts';

const blockedOn = ({ node }) => node.metrics().health.blockedAdditions;
const NEWS = { invoice: 1000, reviews: new Map() };

test('the first new leader creates additions, and a rollback loses none of them', async () => {
  const { box, clock, deploy, failureOf, lead, run, said } = await openShop();
  await deploy(
    'b',
    shopWith(CITY, {
      ...NEWS,
      get seed() {
        return Math.random();
      },
    }),
  );
  await lead('a');
  expect(await run(box('b').field('invoice'))).toBe(1000);
  expect(await run(box('c').field('invoice'))).toBeUndefined();
  const watch = box('b').inCity.watch('Oslo');
  const watched = watch.next();
  const refusal = { code: 'ERR_VERSION_UNSUPPORTED', retryable: true };
  const early = await run(Promise.allSettled([box('b').inCity('Oslo'), box('b').field('seed')]));
  expect(early).toMatchObject([{ value: 2 }, { reason: refusal }]);
  await lead('b');
  expect(await run(Promise.all([box('w1').bill(), box('w1').bill()]))).toEqual([1001, 1002]);
  expect((await run(watched)).value).toBe(2);
  await watch.return();
  await lead('a');
  await run(box('a').put(['di', 'd@x', 'Oslo']));
  await deploy('c', shopWith());
  expect(said(/state.invoice is stored, but not declared/)).toHaveLength(1);
  await lead('b');
  expect(await run(Promise.all([box('b').bill(), box('c').inCity('Oslo')]))).toEqual([1003, 3]);
  for (const call of [box('b').forget, box('b').unindex, box('b').replace]) {
    expect((await failureOf(call())).message).toMatch(/is declared, so/);
  }
  await clock.advance(1500);
  expect(said(/diverged|suspended/)).toEqual([]);
});

test('an index over duplicates refuses new ones, and is unique after their repair', async () => {
  const { box, clock, deploy, failureOf, lead, member, run, said } = await openShop();
  await deploy('b', shopWith(EMAIL));
  await lead('b');
  expect(await failureOf(box('w1').put(['eve', 'b@x']))).toMatchObject({ uniqueIndex: 'email' });
  await run(box('w1').put(['cy', 'a@x', 'Paris']));
  expect(blockedOn(member('b'))).toMatchObject([{ machine: 'box', reason: 'duplicates' }]);
  expect(nodeReadings(member('b').node).read()).toContainEqual(['blocked_additions', 1, 'box']);
  await expectAlert('addition-blocked', metricsPage(member('b')));
  expect(said(/email.*duplicates.*cy.*ann/)).toHaveLength(1);
  await run(box('w1').put(['cy', 'c@x']));
  await clock.advance(600);
  expect(blockedOn(member('b'))).toBeUndefined();
  await lead('a');
  expect(await failureOf(box('w1').put(['eve', 'c@x']))).toMatchObject({ uniqueIndex: 'email' });
});

test('a renamed table never looks empty, until its former name is declared', async () => {
  const first = shopWith({}, { reviews: new Map([['r1', 5]]) });
  const { box, deploy, failureOf, member, run } = await openShop({ size: 1 }, first);
  await deploy('a', shopWith({}, { ratings: new Map() }));
  expect((await failureOf(box('a').field('ratings'))).message).toMatch(/ratings.*state.reviews/);
  expect(blockedOn(member('a'))).toMatchObject([{ subject: 'state.ratings', reason: 'rename' }]);
  await run(box('a').put(['di']));
  await deploy('a', shopWith({}, { ratings: new Map(), reviews: undefined }));
  expect(await run(box('a').fields())).toEqual(['users', 'seen', 'reviews', 'ratings']);
});

test('a field that is too large is reported, and fields with odd names are created', async () => {
  const node = { limits: { maxCommandBytes: 8192 } };
  const { box, clock, deploy, failureOf, member, run } = await openShop({ size: 1, node });
  const half = 'x'.repeat(5000);
  const table = new LargeMap([['k', { city: 'Rome' }]], { indexes: CITY });
  const added = { '': half, constructor: half, ['__proto__']: 1, table };
  await deploy('a', shopWith({}, { huge: half + half, ...added }));
  expect(await run(box('a').fields())).toEqual(['users', 'seen', ...Object.keys(added)]);
  expect((await failureOf(box('a').field('huge'))).message).toMatch(/huge cannot be created/);
  await clock.advance(1500);
  const { last } = member('a').node.status();
  await clock.advance(2000);
  expect(member('a').node.status().last).toBeLessThan(last + 5);
  expect(blockedOn(member('a'))).toMatchObject([{ reason: 'failed' }]);
});

test('a patch changes nothing else on a member whose additions are still missing', async () => {
  const { clock, deploy, lead, member, run, said } = await openShop();
  await deploy('b', shopWith(CITY, NEWS));
  await lead('a');
  const call = ['', 1, { type: 'patch' }];
  await run(member('a').node.propose({ type: 'machine', machine: 'box', call }));
  await clock.advance(2000);
  expect(said(/diverged|suspended/)).toEqual([]);
});

test('migrate gets the additions of a release that was skipped', async () => {
  const { box, deploy, run } = await openShop({ size: 1 });
  // `migrate` first gets a table of this size without its rows.
  await run(Promise.all(Array.from({ length: 300 }, (_, at) => box('a').put([`${at}`]))));
  const next = defineMachine({
    previous: shopWith(CITY, NEWS),
    state: () => ({ sum: 0 }),
    migrate: ({ invoice, users }) => ({
      sum: invoice + [...users.range({ index: 'city', equals: 'Oslo' })].length,
    }),
    commands: {},
    timers: { count() {} },
    outbox: { mail: {} },
    queries: { sum: ({ sum }) => sum },
  });
  await deploy('a', next);
  expect(await run(box('a').sum())).toBe(1002);
});

test('a table of another kind causes a warning, and an edited index causes none', async () => {
  const { deploy, said } = await openShop({ size: 1 }, shopWith(CITY));
  await deploy('a', shopWith({ city: 'email' }, { seen: new Set() }));
  expect(said(/city.* is stored with other options/)).toEqual([]);
  expect(said(/state.seen is declared as set, but stored as array/)).toHaveLength(1);
});

const machineWith = (fields, more = {}) =>
  defineMachine({
    strict: true,
    state: () => structuredClone(fields),
    commands: { set: (state, [name, value]) => Reflect.set(state, name, value) },
    queries: { field: (state, name) => state[name] },
    ...more,
  });

test.each([
  ['was stored as undefined', { reviews: undefined }],
  ['follows a counter that was rolled back', { hits: 0 }],
])('a table that %s is created', async (_, fields) => {
  const { box, deploy, run } = await releasing(machineWith(fields), { size: 1 });
  await run(box('a').field('hits'));
  await deploy('a', machineWith({ reviews: new Map() }));
  expect(await run(box('a').field('reviews'))).toEqual(new Map());
  await expect(run(box('a').set(['reviews', undefined]))).rejects.toThrow(/cannot be deleted/);
});

test('neither a write nor a version hides a suspected rename', async () => {
  const { box, deploy, run } = await releasing(machineWith({ fee: 0 }), { size: 1 });
  await run(box('a').set(['fee', 5]));
  const from = (name) =>
    machineWith(
      { cost: 0 },
      { previous: machineWith({ [name]: 0 }), migrate: (state) => ({ cost: state[name] * 100 }) },
    );
  await deploy('a', from('price'));
  await expect(run(box('a').set(['price', 7]))).rejects.toThrow(/price.*state.fee/);
  await deploy('a', from('fee'));
  expect(await run(box('a').field('cost'))).toBe(500);
});

test.each([3, 300])('no version erases a rolled-back table of %i rows', async (rows) => {
  const { box, deploy, run, said } = await releasing(machineWith({ fee: 1 }), { size: 1 });
  await run(box('a').set(['reviews', new Set(Array(rows).keys())]));
  const previous = machineWith({ fee: 1 });
  const next = (migrate) => machineWith({ fee: 1, reviews: new Set() }, { previous, migrate });
  await deploy(
    'a',
    machineWith({ fee: 1 }, { previous, migrate: ({ fee }) => ({ fee: 2 * fee }) }),
  );
  expect(await run(box('a').field('fee'))).toBe(1);
  await deploy(
    'a',
    next((state) => ({ ...state, fee: 2, reviews: new Set() })),
  );
  expect(await run(box('a').field('fee'))).toBe(1);
  expect(said(/replaces the data in state.reviews/)).toHaveLength(2);
  await deploy(
    'a',
    next((state) => ({ reviews: new Set(), ...state, fee: 2 })),
  );
  expect(await run(box('a').field('fee'))).toBe(2);
  expect((await run(box('a').field('reviews'))).size).toBe(rows);
});

test.each([3, 300])('no version clears a rolled-back table of %i rows', async (rows) => {
  const previous = machineWith({ fee: 1 });
  const { box, deploy, run, said } = await releasing(previous, { size: 1 });
  await run(box('a').set(['reviews', new Set(Array(rows).keys())]));
  const migrate = ({ reviews }) => reviews?.clear();
  await deploy('a', machineWith({ fee: 1 }, { previous, migrate }));
  expect((await run(box('a').field('reviews'))).size).toBe(rows);
  expect(said(/the data in state.reviews/)).toHaveLength(1);
});

// `previous` declares the field, so nothing but `migrate` protects its rows.
test.each([
  ['replaces', 0, () => new LargeMap()],
  ['keeps', 1, (state) => state.reviews ?? new LargeMap()],
])('a migrate that %s a table of a rolled-back release leaves %i rows', async (_, rows, of) => {
  const reviews = (more) =>
    defineMachine({
      strict: true,
      state: () => ({ fee: 1, reviews: new LargeMap() }),
      commands: { add: (state) => void state.reviews.set('lamp', 5) },
      queries: { all: (state) => [state.fee, state.reviews.size] },
      ...more,
    });
  const { box, deploy, run } = await releasing(machineWith({ fee: 1 }), { size: 1 });
  await deploy('a', reviews());
  await run(box('a').add());
  await deploy('a', machineWith({ fee: 1 }));
  const migrate = (state) => ({ fee: 2, reviews: of(state) });
  await deploy('a', reviews({ previous: reviews(), migrate }));
  expect(await run(box('a').all())).toEqual([2, rows]);
});

test.each([
  ['the index', {}, 'declare the index as null'],
  ['its uniqueness', { email: 'email' }, 'declare the index with unique: false'],
])('after a rollback, a duplicate says how to remove %s', async (_, indexes, remedy) => {
  const { box, clock, deploy, failureOf, lead, run } = await openShop({}, shopWith(indexes));
  await run(box('w1').put(['cy', 'c@x']));
  await deploy('b', shopWith(EMAIL));
  await lead('b');
  await clock.advance(600);
  const duplicate = () => failureOf(box('w1').put(['eve', 'b@x']));
  expect((await duplicate()).message).toMatch(/as another entry$/);
  await lead('a');
  const message = expect.stringContaining(remedy);
  expect(await duplicate()).toMatchObject({ code: 'ERR_CONDITION', uniqueIndex: 'email', message });
});
