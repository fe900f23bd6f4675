// Each panel of the dashboard shows something, on a cluster that runs.
import {
  AlertManager,
  alertRules,
  BusinessMonitor,
  grafanaDashboard,
  type MetricSource,
  nodeMetrics,
  prometheusText,
  SyncMonitor,
  SystemMonitor,
} from 'coxswain/monitor';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { World } from '../../support/cluster/nodes.ts';
import { hasPromtool, promtool } from '../../support/promtool.ts';

if (!hasPromtool) console.warn('No query is run: promtool of Prometheus is not installed.');

interface Panel {
  readonly title: string;
  readonly description?: string;
  readonly targets: readonly { readonly expr: string }[];
}

const panels: readonly Panel[] = JSON.parse(grafanaDashboard()).panels.flatMap(
  (each) => each.panels ?? each,
);
const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
const world = new World('ab');
let text = '';

beforeAll(async () => {
  for (const id of 'ab') await world.open(id, { minFreeBytes: 0 });
  const node = await world.elect('a');
  await world.value(node.propose('x'));
  const { clock } = world;
  const sync = new SyncMonitor({ clock, node });
  sync.recordStart('one', { peer: 'eu', direction: 'pull' });
  sync.recordProgress('one', { cursor: 1, target: 2 });
  sync.recordSuccess('one');
  const system = new SystemMonitor({ clock, node });
  await clock.advance(1000);
  const business = new BusinessMonitor({ clock, node });
  await business.measure('order', () => 1);
  // A store in memory cannot tell how much space there is.
  const metrics = node.metrics();
  const gauges = { ...metrics.gauges, freeBytes: 1e9 };
  const own = nodeMetrics({ metrics: () => ({ ...metrics, gauges }) });
  await using alerts = new AlertManager({ clock, node, rules: alertRules(), sources: [sync] });
  const sources: readonly MetricSource[] = [own, sync, system, business, alerts];
  text = prometheusText(sources);
});
afterAll(() => world.close());

describe('the dashboard', () => {
  test('gives a row the fields of a panel, for programs that go through all panels', () => {
    const fields = {
      datasource: expect.any(Object),
      fieldConfig: expect.any(Object),
      targets: expect.any(Array),
    };
    const rows = JSON.parse(grafanaDashboard()).panels.filter(({ type }) => type === 'row');
    expect(rows).toMatchObject([fields]);
  });

  test('names only metrics that exist', () => {
    const names = queries.flatMap((query) => query.match(/coxswain_\w+/g) ?? []);
    const missing = names.filter((name) => !new RegExp(`^${name}[{ ]`, 'm').test(text));
    expect(names.length).toBeGreaterThan(15);
    expect(missing).toEqual([]);
  });

  test('explains each panel', () => {
    expect(panels.filter(({ description = '' }) => description === '')).toEqual([]);
  });

  test.skipIf(!hasPromtool)('has data for every query', async () => {
    const lines = text.split('\n').filter((line) => /^coxswain/.test(line));
    const input_series = lines.map((line) => {
      const at = line.lastIndexOf(' ');
      const value = Number(line.slice(at + 1));
      // Counters and buckets rise, so that there is a rate.
      const step = /_(total|bucket)\{/.test(line) ? value + 1 : 0;
      return { series: line.slice(0, at), values: `${value}+${step}x10` };
    });
    const name = /cluster_name="([^"]+)"/.exec(text)?.[1] ?? '';
    const tests = queries.map((query) => {
      const known = query
        .replace(/ > 0$/, '')
        .replaceAll('$cluster', name)
        .replaceAll('$__rate_interval', '2m');
      const expected = { labels: '{}', value: 1 };
      return { expr: `count(${known}) > bool 0`, eval_time: '2m', exp_samples: [expected] };
    });
    const rules = 'groups: []\n';
    const run = { name, interval: '15s', input_series, promql_expr_test: tests };
    await expect(promtool(rules, [run])).resolves.toContain('SUCCESS');
  });
});

test('alerts have different names, and a sentence that says what to do', () => {
  const rules = alertRules();
  expect(new Set(rules.map(({ name }) => name)).size).toBe(rules.length);
  expect(rules.filter(({ advice }) => !/^[A-Z].*\.$/.test(advice))).toEqual([]);
});
