// Runs, lines and splits in a KvMachine.
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const change = (machine, lineage) => machine.apply({ type: 'configure', settings: {}, lineage });
const latest = ({ machine }, key) => machine.siteLog.latest('n', key);
const runsOf = ({ machine }) => machine.siteLog.lineage.lines['eu@1'].runs;
const linesOf = (eu) => ({ 'eu@1': { head: eu.machine.revision, runs: runsOf(eu) } });

/** `us` has the history of `restored`, and has edited two keys. `lost` is the other history. */
async function setUp(firstRevision = 1) {
  const lost = await TestMachine.create({ site: 'eu@1' });
  lost.apply({ type: 'skip', to: firstRevision });
  for (const key of ['old', 'old edited']) lost.set(key, 'x');
  const since = lost.machine.revision;
  const restored = await lost.copy();
  lost.set('lost', 'x');
  restored.term++;
  for (const key of ['new edited', 'new']) restored.set(key, 'x');
  restored.set('long', 'x'.repeat(5000));
  const us = await TestMachine.create({ site: 'us@1' });
  change(us, { lines: linesOf(restored) });
  for (const version of restored.machine.siteLog.behind('n', '')) {
    us.write([{ key: version.key, received: { version, take: 'source', seen: 0 } }]);
  }
  for (const key of ['old edited', 'new edited']) us.set(key, 'y');
  return { lost, restored, since, us, branch: `eu@${runsOf(restored).at(-1)[1]}.${since}` };
}

test.each([1, 125, 253, 65_533, 2 ** 32 - 3, 2 ** 42])(
  'a split near revision %i renames exactly the keys that know the run, alike at each site',
  async (firstRevision) => {
    const { branch, lost, restored, since, us } = await setUp(firstRevision);
    for (const site of [us, restored]) change(site, { lines: linesOf(lost) });
    const renamed = [...us.machine.siteLog.behind('n', '')].filter((it) => branch in it.stamp.ctx);
    expect(renamed.map(({ key }) => key)).toEqual(['long', 'new', 'new edited']);
    expect(latest(us, 'new').stamp.ctx).toEqual({ 'eu@1': since, [branch]: since + 2 });
    expect(latest(us, 'new').stamp).toEqual(latest(restored, 'new').stamp);
    expect(restored.machine.siteLog.site).toBe(branch);
    expect((await us.copy()).machine.digest()).toBe(us.machine.digest());
  },
);

test('a split changes no history hash, and is not repeated by a new leader', async () => {
  const { lost, restored } = await setUp();
  const { siteLog } = restored.machine;
  const hashes = () => [2, 3, 4, 5, 6].map((revision) => siteLog.markAt(revision));
  const before = hashes();
  for (let leaders = 0; leaders < 3; leaders++, restored.term++) {
    change(restored, { lines: linesOf(lost) });
  }
  expect([hashes(), siteLog.lineage.splits.length]).toEqual([before, 1]);
});

test('a transaction is refused if its heads are off the lines, or after a split', async () => {
  const { lost, us } = await setUp();
  const write = (lineage) => us.write([{ key: 'k', content: Buffer.from('x') }], { lineage });
  expect(write({ splits: 0, heads: linesOf(lost) })).toMatchObject({ reason: 'condition' });
  change(us, { lines: linesOf(lost) });
  expect(write({ splits: 0 })).toMatchObject({ reason: 'condition' });
  expect(write({ splits: 1, heads: linesOf(lost) })).toMatchObject({ ok: true });
  expect(us.machine.siteLog.lineage.lines['eu@1'].head).toBe(lost.machine.revision);
});

test('a term begins a run, which stays only if it has written', async () => {
  const eu = await TestMachine.create({ site: 'eu@1' });
  for (const isWriting of [true, false, false, true]) {
    eu.term++;
    if (isWriting) eu.set('k', 'x');
    else eu.tick();
  }
  expect(runsOf(eu).map(([since]) => since)).toEqual([0, 0, 1]);
});

test('members that were started with different sites agree after the first settings', async () => {
  const digests = new Set();
  for (const site of ['eu@1', 'us@1', 'local@1']) {
    const member = await TestMachine.create({ site });
    member.apply({ type: 'grant', ttlMs: 1000 });
    member.apply({ type: 'configure', settings: { site: 'eu@1' }, adopts: 0 });
    digests.add(member.machine.digest());
  }
  expect(digests.size).toBe(1);
});

test.each([
  ['under machine version 15', 15, { seed: 'a' }],
  ['without runs', 16, { lines: { 'us@1': { head: 1, runs: [] } } }],
  [
    'with a run beyond its head',
    16,
    { lines: { 'us@1': { head: 1, runs: [[2, 'a'.repeat(16), 0]] } } },
  ],
  ['that is null', 16, null],
])('a lineage %s is invalid', async (_, machineVersion, lineage) => {
  const eu = Object.assign(await TestMachine.create({ site: 'eu@1' }), { machineVersion });
  expect(change(eu, lineage)).toMatchObject({ reason: 'invalid' });
});
