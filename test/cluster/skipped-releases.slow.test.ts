// A release edits indexes without a migration, and a cluster gets it together with a version.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { withIndexScope } from '../../src/machines/values/large-map/index-scope.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { blockedOn, trackerWith, unique } from '../support/cluster/tracker.ts';

const rowsOf = (count) =>
  Array.from({ length: count }, (_, at) => [`${at}`, { org: at, project: at + 1, slug: at }]);
const previous = trackerWith({ parent: 'org', slug: unique('slug') });
const migrate = ({ seen }) => void seen.push('migrated');

async function migrated(rows, indexes, more = {}) {
  const cluster = await releasing(previous, { size: 3 });
  await cluster.run(cluster.box('a').put(rows));
  await cluster.deploy('cba', trackerWith(indexes, { previous, migrate, ...more }));
  await cluster.clock.advance(10_000);
  return { ...cluster, isActive: (await cluster.run(cluster.box('a').seen())).length > 0 };
}

test.each([3, 300])('a table of %i rows gets the declared indexes after migrate', async (count) => {
  const indexes = { parent: 'project', org: unique('org'), slug: null };
  const { box, failureOf, isActive, member, run, said } = await migrated(rowsOf(count), indexes);
  expect(isActive).toBe(true);
  for (const id of 'abc') {
    expect(await run(box(id).list({ index: 'parent', equals: 2 }))).toEqual(['1']);
    expect(blockedOn(member(id))).toEqual([]);
  }
  expect(await failureOf(box('a').put([['x', { org: 1 }]]))).toMatchObject({ uniqueIndex: 'org' });
  expect(await failureOf(box('a').put([['x', { slug: 1 }]]))).toBeUndefined();
  expect(said(/diverge|differ/)).toEqual([]);
});

test('old duplicates block a new unique index, and not the version', async () => {
  const rows = [...rowsOf(3), ['twin', { org: 1 }]];
  const { isActive, member } = await migrated(rows, { org: unique('org'), slug: unique('slug') });
  expect(isActive).toBe(true);
  expect(blockedOn(member('a'))).toEqual([expect.stringContaining('"org"')]);
});

test('a migration that breaks an existing unique index does not start', async () => {
  const rebuild = () => ({
    issues: new LargeMap([
      ['a', { slug: 1 }],
      ['b', { slug: 1 }],
    ]),
    seen: [1],
  });
  const { isActive, said } = await migrated(
    rowsOf(1),
    { slug: unique('slug') },
    { migrate: rebuild },
  );
  expect(isActive).toBe(false);
  expect(said(/stays active.*is unique/)).not.toEqual([]);
});

test.each([
  [false, /lacks that. Call addIndex/, /range needs an index/],
  [true, /^$/, /^1$/],
])(
  'with the rules of version 17 (%s), migrate gets indexes, and count a size',
  (isNew, fault, size) => {
    const follows = (rule) => isNew || !['migratedIndexes', 'plainCounts'].includes(rule);
    const scope = {
      supports: follows,
      accepts: follows,
      admit() {},
      warn() {},
      defer: (build) => build(),
    };
    const outcomeOf = (step) => {
      try {
        return String(withIndexScope(scope, step, undefined) ?? '');
      } catch ({ message }) {
        return message;
      }
    };
    const machine = trackerWith({ org: 'org' }, { previous: trackerWith({}), migrate }).create();
    const entry = { index: 1, term: 1, timeMs: 1, machineVersion: 2, random: () => 0 };
    expect(outcomeOf(() => machine.tryMigration(entry))).toMatch(fault);
    expect(outcomeOf(() => new LargeMap([['a', 1]]).count())).toMatch(size);
  },
);

test('what commands have written raises no alert, unlike an edited table', async () => {
  const deskWith = (more) =>
    defineMachine({
      strict: true,
      state: () => ({
        plans: { trial: 0 },
        job: { since: 0 },
        to: 'ann',
        tags: [],
        rows: {},
        ...more,
      }),
      commands: {
        edit: (state) =>
          void Object.assign(state, { plans: {}, job: { id: 1 }, to: ['ben'], tags: 'all' }),
      },
    });
  const { box, clock, deploy, member, run, said } = await releasing(deskWith(), { size: 1 });
  await run(box('a').edit());
  await deploy('a', deskWith({ rows: new Map() }));
  await clock.advance(130_000);
  expect(blockedOn(member('a'))).toEqual(['state.rows']);
  expect(said(/state.plans.trial is declared, but not stored/)).toHaveLength(1);
});
