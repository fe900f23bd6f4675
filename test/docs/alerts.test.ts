// The pages about alerts and monitors name what the library has: all of it, and nothing else.
import {
  alertRules,
  BusinessMonitor,
  nodeReadings,
  type Readings,
  SyncMonitor,
  SystemMonitor,
} from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { MACHINES } from '../../src/monitor/machine-metrics.ts';
import {
  ALERTS,
  BUSINESS,
  REQUESTS,
  SYNC,
  SYSTEM,
} from '../../src/monitor/monitors/monitor-table.ts';
import { World } from '../support/cluster/nodes.ts';
import { readPage } from '../support/docs/pages.ts';

const alerts = await readPage('docs/reference/alerts.md');
const metrics = await readPage('docs/reference/metrics.md');
const world = new World('ab');
beforeAll(async () => {
  for (const id of 'ab') await world.open(id);
  await world.value((await world.elect('a')).propose('one'));
});
afterAll(() => world.close());

test('the table of ready-made rules has all of them, in their order', () => {
  const [table = ''] = alerts.split(/^#+ /m).filter((part) => part.startsWith('Ready-made'));
  const names = [...table.matchAll(/^\| `([a-z-]+)` +\| /gm)].map(([, name]) => name);
  expect(names).toEqual(alertRules().map(({ name }) => name));
});

test('the table of readings has all of them', async () => {
  const clock = new ManualClock();
  const node = world.node('a');
  const sync = new SyncMonitor({ clock });
  sync.recordStart('one', { peer: 'eu', direction: 'pull' });
  sync.recordProgress('one', { cursor: 1, target: 1 });
  sync.recordSuccess('one');
  sync.recordContact('eu', { isPaused: false, heardAt: 0 });
  const none = { missing: [], mismatch: [], extra: [], isTruncated: false, repaired: 0 };
  sync.recordCheck({ site: 'eu', equal: true, ...none });
  const task = { id: 'task-1', site: 'eu', cursor: 0, from: 0, failures: 0, updatedAt: 0 };
  sync.followTasks(() => [{ ...task, direction: 'pull', state: 'running' }]);
  const system = new SystemMonitor({ clock, node, folder: '.' });
  await clock.advance(1000);
  await expect.poll(() => system.metrics().disk_usage).toBeDefined();
  const business = new BusinessMonitor({ clock, machine: { revision: 1 } });
  await business.measure('one', () => 1);
  const sources: Readonly<Record<string, Readings>> = {
    nodeReadings: nodeReadings(node),
    SyncMonitor: sync,
    SystemMonitor: system,
    BusinessMonitor: business,
  };
  for (const [name, source] of Object.entries(sources)) {
    const [, list = ''] = new RegExp(`^\\| \`${name}\` +\\| (.*?) +\\|$`, 'm').exec(metrics) ?? [];
    const read = new Set([...source.read()].map(([metric]) => metric));
    expect(list.split(', ').sort()).toEqual([...read].map((metric) => `\`${metric}\``).sort());
  }
});

test('the table of exported numbers has those of the monitors', () => {
  const rows = [...metrics.matchAll(/^\| `(coxswain_\w+)` +\| (\w+) +\| (.+?) +\|$/gm)];
  const known = [...SYNC, ...SYSTEM, ...REQUESTS, ...BUSINESS, ...ALERTS, ...MACHINES];
  expect(rows.map(([, ...row]) => row)).toEqual(
    known.map(({ help, name, type }) => [name, type, help]),
  );
});
