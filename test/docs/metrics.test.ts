// The table of metrics names what a snapshot holds: all of it, and nothing else.
import { readFile } from 'node:fs/promises';
import type { MetricsSnapshot } from 'coxswain';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { World } from '../support/cluster/nodes.ts';

const root = new URL('../../', import.meta.url);
const page = await readFile(new URL('docs/reference/metrics.md', root), 'utf8');
const [ofNodes = ''] = page.split('\n## Monitors\n');

const names = [...ofNodes.matchAll(/^\| `([A-Za-z.[\]]+)` +\|/gm)].map(([, name]) => name);
/** Their keys are codes or kinds, and what a histogram holds is said once. */
const leaves = /(Failed|readsBegun|readsAnswered|histograms\.\w+|replicationMs)$/;

function namesOf(value: unknown, name = ''): string[] {
  if (leaves.test(name) || typeof value !== 'object' || value === null) return [name];
  if (Array.isArray(value)) return name === 'peers' ? namesOf(value[0], 'peers[]') : [name];
  return Object.entries(value).flatMap(([key, each]) =>
    namesOf(each, name === '' ? key : `${name}.${key}`),
  );
}

describe('the table of metrics', () => {
  const world = new World('ab');
  let snapshot: MetricsSnapshot;
  beforeAll(async () => {
    for (const id of 'ab') await world.open(id);
    const leader = await world.elect('a');
    await world.value(leader.propose('one'));
    snapshot = leader.metrics();
  });
  afterAll(() => world.close());

  test('has a row for everything in a snapshot, and only for that', () => {
    expect(names.toSorted()).toEqual(namesOf(snapshot).sort());
  });
});
