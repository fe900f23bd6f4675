// `context.index` of a transactional machine after restores.
import { join } from 'node:path';
import { defineMachine } from 'coxswain';
import { recover } from 'coxswain/maintenance';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { unusedStep } from '../../src/cluster/rules/unused-step.ts';
import { clockAfter } from '../released/unpack.ts';
import { freeAddress, open, tempFolder } from '../support/open-cluster/members.ts';

const START_MS = Date.UTC(2030, 0);
const ids = defineMachine({
  transactional: true,
  state: () => ({}),
  commands: { next: (_, __, { index }) => index },
});

test('restores of two backups in both orders give small numbers that only increase', async () => {
  const [root, self] = [tempFolder(), { id: 'a', address: await freeAddress() }];
  const options = { members: [self], machines: { ids }, clock: clockAfter(START_MS) };
  const given = [];
  const run = async (name, backups) => {
    const cluster = await open({ ...options, name, data: join(root, name) });
    for (const backup of backups) {
      given.push(await cluster.machines.ids.next());
      await cluster.node.backup(join(root, backup));
    }
    given.push(await cluster.machines.ids.next());
    await cluster.close();
  };
  await run('first', ['early', 'late']);
  for (const [at, backup] of ['early', 'late', 'early', 'of-0'].entries()) {
    await recover(join(root, backup), join(root, `r${at}`), { cluster: `r${at}`, ...self });
    await run(`r${at}`, [`of-${at}`]);
  }
  expect(given).toEqual([...new Set(given)].sort((a, b) => a - b));
  expect(given.at(-1) * 100 + 99).toBeLessThan(Number.MAX_SAFE_INTEGER);
});

test('no number repeats after any sequence of restores by this release and by 0.5.0', async () => {
  const life = fc.record({
    backup: fc.nat(),
    isOldRelease: fc.boolean(),
    ms: fc.integer({ min: 1, max: 1e9 }),
    stepsPerMs: fc.integer({ min: 1, max: 249 }),
  });
  const property = fc.property(fc.array(life, { maxLength: 12 }), (lives) => {
    const ranges = [[1, 1e9]];
    let nowMs = START_MS;
    for (const { backup, isOldRelease, ms, stepsPerMs } of lives) {
      const used = ranges.flat()[backup % (2 * ranges.length)];
      const first = isOldRelease ? nowMs * 1000 : unusedStep(used, nowMs);
      const last = first + ms * stepsPerMs;
      expect(first).toBeGreaterThan(used);
      expect(ranges.filter(([from, to]) => from <= last && first <= to)).toEqual([]);
      ranges.push([first, last]);
      nowMs += ms;
    }
  });
  await fc.assert(property);
});

test.each([1970, 2020, 2029, 9999])('a clock in %i still skips far ahead', (year) => {
  const used = unusedStep(0, START_MS);
  const next = unusedStep(used, Date.UTC(year, 0));
  expect(next - used).toBeGreaterThanOrEqual(1e12);
  expect(next).toBeLessThan(2 ** 52);
});
