// Members and machines from different releases of this library. The project `two-copies` in
// vitest.config.ts covers two copies of the same release.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { NEWEST_KV_VERSION } from '../../src/kv/internal.ts';
import { DEFINITION } from '../../src/machines/defined/index.ts';
import { releasing } from '../support/cluster/releasing.ts';

const Counter = defineMachine({ state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
const { keysVersion, ...of04 } = Counter[DEFINITION];
const { transactional: _, ...of03 } = of04;
const withDefinition = (definition) => ({ ...Counter, [DEFINITION]: definition });
const versionsIn = ({ members }) => members.map(({ node }) => node.status().machineVersion);

test('a definition names the newest version of the keys', () => {
  expect(keysVersion).toBe(NEWEST_KV_VERSION);
});

test.each([
  ['0.3.0', of03, 11, 1],
  ['an earlier copy that names its version', { ...of04, keysVersion: 12 }, 12, 1],
  ['a later copy', { ...of04, keysVersion: 999 }, NEWEST_KV_VERSION, 0],
  ['a wrapper without a definition', undefined, NEWEST_KV_VERSION, 0],
])('a member activates only what a machine from %s knows', async (_, given, version, warnings) => {
  const cluster = await releasing(withDefinition(given), { size: 1 });
  expect(await cluster.run(cluster.box('a').add())).toBe(1);
  expect(versionsIn(cluster)).toEqual([version]);
  expect(cluster.said(/'box' is from an older copy of coxswain/)).toHaveLength(warnings);
});

test('the keys wait for the last older copy, and such a copy still opens afterwards', async () => {
  const cluster = await releasing(withDefinition(of03));
  const { box, clock, deploy, lead, run, said } = cluster;
  await deploy('ab', Counter);
  await lead('a');
  await clock.advance(10_000);
  expect(versionsIn(cluster)).toEqual([11, 11, 11]);
  expect(said(/of the keys waits for c\./)).not.toEqual([]);

  await deploy('c', Counter);
  await clock.until(() => versionsIn(cluster).every((each) => each === NEWEST_KV_VERSION));
  await run(box('a').add());
  await deploy('abc', withDefinition(of03));
  expect(await run(box('c').add())).toBe(2);
  expect(versionsIn(cluster)).toEqual(Array(3).fill(NEWEST_KV_VERSION));
});

test.each([
  [11, 1],
  [13, 0],
])('in an older member with version %i of the keys, a number matches %i dates', (version, size) => {
  const Dates = defineMachine({
    state: () => new LargeMap([['a', { at: new Date(5) }]], { indexes: { at: 'at' } }),
    commands: { count: (dates) => [...dates.range({ index: 'at', gte: 0 })].length },
  });
  const machine = Object.assign(Dates.create(), { runner: { name: 'dates' } });
  const entry = { index: 1, term: 1, timeMs: 0, machineVersion: 1, keysVersion: version };
  const [, count] = machine.apply(Dates.call('count'), entry);
  expect(count).toBe(size);
});
