// Each build reads the indexes that it declares, and the leader stores its own.
import { LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';
import { blockedOn, ISSUES, trackerWith, unique } from '../support/cluster/tracker.ts';

const OF_2 = { index: 'parent', equals: 2 };

async function openTracker(parent, size = 1) {
  const cluster = await releasing(trackerWith({ parent }), { size });
  const { box, clock, deploy, failureOf, run } = cluster;
  await run(box('a').put(ISSUES));
  const declare = async (next, ids = 'a') => {
    await deploy(ids, trackerWith({ parent: next }));
    await clock.advance(1000);
  };
  const refuses = async (row) =>
    (await failureOf(box('a').put([['new', row]])))?.uniqueIndex === 'parent';
  return { ...cluster, declare, refuses };
}

test('two builds read their own fields of an index, whichever leads', async () => {
  const { box, clock, declare, lead, run, told } = await openTracker('org', 3);
  await lead('a');
  await declare('project', 'b');
  for (const leader of 'aba') {
    await lead(leader);
    expect(await run(box('c').find(OF_2))).toEqual([leader === 'b' ? 'ours' : 'theirs']);
    await clock.advance(1000);
    expect(await run(box('a').list(OF_2))).toEqual(['theirs']);
    expect(await run(box('b').list(OF_2))).toEqual(['ours']);
  }
  expect(told(/has gained the index/)).toHaveLength(2 * 3);
});

test('an index that a command has redefined stays until its declaration is edited', async () => {
  const { box, declare, member, run } = await openTracker('org');
  await run(box('a').redefine(['parent', 'project']));
  await run(member('a').node.takeSnapshot());
  await declare('org');
  expect(await run(box('a').list(OF_2))).toEqual(['ours']);
  expect(blockedOn(member('a'))).toEqual([]);
  await declare(['org', 'project']);
  expect(await run(box('a').list(OF_2))).toEqual(['theirs']);
});

test.each([{}, { nulls: 'last' }])(
  'a rollback keeps unique with %j, and unique: false removes it',
  async (more) => {
    const { declare, refuses } = await openTracker('org');
    await declare(unique('org', more));
    await declare('org');
    expect(await refuses({ org: 1 })).toBe(true);
    await declare({ fields: ['org'], unique: false });
    expect(await refuses({ org: 1 })).toBe(false);
  },
);

test('an edited unique index refuses duplicates by the fields of the leader', async () => {
  const { deploy, refuses } = await openTracker(unique('org'));
  await deploy('a', trackerWith({ parent: unique('project') }));
  expect(
    await Promise.all([refuses({ org: 1, project: 9 }), refuses({ org: 9, project: 2 })]),
  ).toEqual([false, true]);
  await deploy('a', trackerWith({ parent: unique('org') }));
  expect(await refuses({ org: 2, project: 9 })).toBe(true);
  expect(await refuses({ org: 9, project: 2 })).toBe(false);
});

test('null drops an index, and a rollback brings it back', async () => {
  const { box, declare, failureOf, run, said } = await openTracker('org');
  await declare(null);
  for (const call of [box('a').list, box('a').find]) {
    expect((await failureOf(call(OF_2))).message).toMatch(/is unknown.* declared as null/);
    expect((await failureOf(call({ index: 'other' }))).message).toMatch(/Declare it in state$/);
  }
  expect((await failureOf(box('a').redefine(['parent', 'org']))).message).toMatch(/as null/);
  expect(said(/not declared/)).toEqual([]);
  await declare('org');
  expect(await run(box('a').list(OF_2))).toEqual(['theirs']);
});

test('a table of another kind is a blocked addition, unlike a missing nested field', async () => {
  const shaped = (issues, settings) =>
    trackerWith(
      {},
      {
        state: () => ({ issues, settings }),
        commands: { set: (state, next) => void Object.assign(state, { settings: next }) },
      },
    );
  const { box, clock, deploy, member, run } = await releasing(shaped(new Map(), {}), { size: 1 });
  await deploy('a', shaped(new LargeMap(), { fee: 1 }));
  await clock.advance(1000);
  expect(blockedOn(member('a'))).toEqual(['state.issues']);
  for (const settings of [{ fee: 2 }, {}]) {
    await run(box('a').set(settings));
    await clock.advance(1000);
    expect(blockedOn(member('a'))).toEqual(['state.issues']);
  }
});

test('a cursor from before an edit is the mistake of its caller, and no bug', async () => {
  const { box, declare, failureOf, said } = await openTracker('org');
  const range = new LargeMap(ISSUES, { indexes: { parent: 'org' } }).range({ index: 'parent' });
  range.next();
  await declare('project');
  for (const cursor of [range.cursor, '']) {
    for (const call of [box('a').list, box('a').find]) {
      expect(await failureOf(call({ index: 'parent', cursor }))).toMatchObject({
        code: 'ERR_INVALID_OPTION',
        data: { option: 'cursor' },
      });
    }
  }
  expect(said(/like a bug/)).toEqual([]);
});
