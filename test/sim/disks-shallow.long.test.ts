// Machines on a database, with shallow snapshots, on whole nodes in simulation.
import { expect, test } from 'vitest';
import { drawShallowPlan, simulateShallow } from '../../tools/sim/shallow-snapshots/index.ts';

test('members with shallow snapshots keep everything that callers were told', async () => {
  const happened = new Set<string>();
  for (let seed = 0; seed < 30; seed++) {
    const { broken, counts } = await simulateShallow(drawShallowPlan(seed));
    expect(broken?.message, `--shallow --seed ${seed}`).toBeUndefined();
    for (const what of counts.keys()) happened.add(what);
  }
  const rare = ['finds a gap in its database', 'a snapshot is received', 'is backed up'];
  expect([...happened]).toEqual(expect.arrayContaining(rare));
}, 300_000);

test('the same seed gives the same run with shallow snapshots', async () => {
  const traceOf = async () => {
    const lines: unknown[] = [];
    await simulateShallow(drawShallowPlan(3), (line) => lines.push(line));
    return lines;
  };
  expect(await traceOf()).toEqual(await traceOf());
}, 60_000);
