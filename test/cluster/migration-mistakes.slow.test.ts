// Migrations that were refused, edited too late, or that overwrite what a rollback has left behind.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';
import { ISSUES, trackerWith } from '../support/cluster/tracker.ts';

const First = trackerWith({});
const setTo =
  (value) =>
  ({ issues }) =>
    void issues.set('ours', value);

async function openTracker(first = First) {
  const cluster = await releasing(first, { size: 1 });
  await cluster.run(cluster.box('a').put(ISSUES));
  return cluster;
}

test.each([
  ['refused', null, ISSUES[0][1]],
  ['accepted', 2, 3],
])('a skipped version is %s by its own constraints', async (_, second, wanted) => {
  const { box, deploy, run } = await openTracker();
  const constraints = { issues: (row) => row !== null };
  const previous = trackerWith({}, { previous: First, migrate: setTo(second), constraints });
  await deploy('a', trackerWith({}, { previous, migrate: setTo(3), constraints }));
  expect(await run(box('a').read('ours'))).toEqual(wanted);
});

test.each([
  ['edited', () => undefined],
  ['added', undefined],
])('a migrate that is %s too late causes one warning', async (_, draft) => {
  const { deploy, said } = await openTracker();
  for (const migrate of [draft, setTo(1), setTo(1)])
    await deploy('a', trackerWith({}, { previous: First, migrate }));
  expect(said(/migrate of the machine 'box' has changed/)).toHaveLength(1);
});

test('another bundler causes no warning about migrate', async () => {
  const bundled = (run) => {
    const parts = { strict: true, state: () => ({ count: 0 }), commands: { run } };
    return defineMachine({ ...parts, previous: defineMachine(parts), migrate: run });
  };
  const { deploy, said } = await releasing(
    bundled((state) => void state.count++),
    { size: 1 },
  );
  await deploy(
    'a',
    bundled((s) => void s.count++),
  );
  expect(said(/has changed/)).toEqual([]);
});

test.each([
  ['Map', setTo(1), 1],
  ['LargeMap', setTo(1), 1],
  ['Map', ({ issues }) => void issues.get('ours'), 0],
  ['LargeMap', ({ issues }) => void issues.addIndex('org', 'org'), 0],
])('migrate fails only if it edits an undeclared %s (%#)', async (kind, migrate, count) => {
  const indexes = kind === 'Map' ? undefined : {};
  const { deploy, said } = await openTracker(trackerWith(indexes));
  const previous = trackerWith(indexes, { state: () => ({ seen: [] }) });
  await deploy('a', trackerWith(indexes, { previous, migrate }));
  expect(said(/migrate changes the data in state.issues/)).toHaveLength(count);
});

test('a machine may replace all its commands, but not its fields too', async () => {
  const { box, deploy, run } = await openTracker();
  await deploy('a', trackerWith({}, { commands: { empty: ({ issues }) => issues.clear() } }));
  await run(box('a').empty());
  const other = trackerWith({}, { state: () => ({ seats: new LargeMap() }) });
  await expect(deploy('a', other)).rejects.toThrow(/another program/);
});
