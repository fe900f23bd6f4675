// Metrics of nodes as Prometheus and OpenTelemetry read them.
import type { MetricsSnapshot } from 'coxswain';
import {
  type Metric,
  nodeMetrics,
  nodeReadings,
  openTelemetryProducer,
  prometheusText,
} from 'coxswain/monitor';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { World } from '../../support/cluster/nodes.ts';

const world = new World('ab');
let [leader, follower]: MetricsSnapshot[] = [];

beforeAll(async () => {
  for (const id of 'ab') await world.open(id);
  const node = await world.elect('a');
  for (const command of ['one', 'two']) await world.value(node.propose(command));
  [leader, follower] = [node.metrics(), (await world.node('b')).metrics()];
});
afterAll(() => world.close());

const source = (...metrics: Metric[]) => ({ collect: () => metrics });
const gauge = { name: 'x', type: 'gauge', help: 'h' } as const;

/** The names of all numbers in a snapshot, and of those that were looked at. */
function watched<T extends object>(value: T, name = ''): [T, Set<string>, Set<string>] {
  const [all, seen] = [new Set<string>(), new Set<string>()];
  const wrap = (part: object, path: string): object =>
    new Proxy(part, {
      get: (target, key) => {
        const found: unknown = Reflect.get(target, key);
        const own = `${path}.${String(key)}`;
        if (typeof found === 'number' || typeof found === 'boolean') seen.add(own);
        return typeof found === 'object' && found !== null ? wrap(found, own) : found;
      },
    });
  const list = (part: object, path: string): void => {
    for (const [key, each] of Object.entries(part)) {
      const own = `${path}.${key}`;
      if (typeof each === 'number' || typeof each === 'boolean') all.add(own);
      // The percentiles and the extremes follow from the buckets.
      else if (typeof each === 'object' && each !== null && key !== 'buckets') list(each, own);
    }
  };
  list(value, name);
  return [wrap(value, name) as T, all, seen];
}

describe('the metrics of a node', () => {
  test('have every number of the snapshot', () => {
    const [snapshot, all, seen] = watched(leader as MetricsSnapshot);
    prometheusText([nodeMetrics({ metrics: () => snapshot })]);
    const missing = [...all].filter((name) => !seen.has(name) && !/\.(min|max|p\d+)$/.test(name));
    expect(missing).toEqual([]);
    expect(all.size).toBeGreaterThan(80);
  });

  test('name their units, and who they are from', () => {
    const text = prometheusText([nodeMetrics({ metrics: () => leader as MetricsSnapshot })]);
    const labels = 'cluster_name="test",member="a"'.replace('test', leader?.cluster ?? '');
    expect(text).toContain(`coxswain_elections_won_total{${labels}} 1\n`);
    expect(text).toContain(`coxswain_role{${labels},role="leader"} 1\n`);
    expect(text).toContain(`coxswain_cluster_can_commit{${labels}} 1\n`);
    expect(text).toMatch(/coxswain_peer_lag_entries\{.*peer="b"\} 0\n/);
    expect(text).toMatch(/# TYPE coxswain_commit_seconds histogram\n/);
    expect(text.endsWith('\n')).toBe(true);
  });

  test('of several members are joined under one heading', () => {
    const members = [leader, follower].map((each) => {
      return nodeMetrics({ metrics: () => each as MetricsSnapshot });
    });
    const text = prometheusText(members);
    expect(text.match(/# TYPE coxswain_term gauge/g)).toHaveLength(1);
    expect(text.match(/^coxswain_term\{/gm)).toHaveLength(2);
  });
});

test('a label value is escaped, whatever it contains', () => {
  const samples = [{ labels: { peer: 'a"b\\c\nd' }, value: Number.POSITIVE_INFINITY }];
  const text = prometheusText([source({ ...gauge, help: 'one\ntwo', samples })]);
  expect(text).toBe('# HELP x one\\ntwo\n# TYPE x gauge\nx{peer="a\\"b\\\\c\\nd"} +Inf\n');
});

test('a control character in a label does not reach a terminal', () => {
  const samples = [{ labels: { query: 'a\u001b[2J' }, value: 1 }];
  expect(prometheusText([source({ ...gauge, samples })])).toContain('x{query="a\\\\u001b[2J"} 1');
});

test('a histogram counts each sample once, up to the bound that it does not exceed', async () => {
  const bucket = (upTo: number, count: number) => ({ upTo, count });
  const buckets = [bucket(0.064, 2), bucket(0.072, 1), bucket(0.128, 1), bucket(70_000, 1)];
  const value = { count: 5, sum: 70_001, min: 0.05, max: 70_000, p50: 0, p90: 0, p99: 0, buckets };
  const metric = { ...gauge, type: 'histogram', divisor: 1000, samples: [{ labels: {}, value }] };
  const text = prometheusText([source(metric as Metric)]);
  expect(text).toContain('x_bucket{le="0.000064"} 2\nx_bucket{le="0.000128"} 4\n');
  expect(text).toContain('x_bucket{le="67.108864"} 4\nx_bucket{le="+Inf"} 5\nx_sum{} 70.001\n');
  const { resourceMetrics } = await openTelemetryProducer([source(metric as Metric)]).collect();
  const [data] = resourceMetrics.scopeMetrics[0]?.metrics ?? [];
  const [point] = (data as { dataPoints: { value: { buckets: { counts: number[] } } }[] })
    .dataPoints;
  const counts = point?.value.buckets.counts ?? [];
  expect(counts.slice(0, 3)).toEqual([2, 2, 0]);
  expect(counts.reduce((sum, count) => sum + count, 0)).toBe(5);
  expect(counts.at(-1)).toBe(1);
});

test('OpenTelemetry gets no unit for a count, so that it is not renamed to a ratio', async () => {
  const producer = openTelemetryProducer([
    nodeMetrics({ metrics: () => leader as MetricsSnapshot }),
  ]);
  const metrics = (await producer.collect()).resourceMetrics.scopeMetrics[0]?.metrics ?? [];
  const units = Object.fromEntries(metrics.map(({ descriptor: { name, unit } }) => [name, unit]));
  expect(units).toMatchObject({
    coxswain_term: '',
    coxswain_turns_total: '',
    coxswain_commit_seconds: 's',
    coxswain_sent_bytes_total: 'By',
    coxswain_snapshot_bytes: 'By',
  });
});

test.each([
  ['prometheusText: sources is', () => prometheusText(source() as never)],
  ['prometheusText: sources[0] is', () => prometheusText([{ metrics: () => leader } as never])],
  ['openTelemetryProducer: sources is', () => openTelemetryProducer(source() as never)],
  ['nodeMetrics: node is', () => nodeMetrics(Promise.resolve() as never)],
  ['nodeReadings: node is', () => nodeReadings(undefined as never)],
])('a wrong argument is refused at once: %s', (text, call) => {
  const message = expect.stringContaining(text);
  expect(call).toThrow(expect.objectContaining({ code: 'ERR_INVALID_OPTION', message }));
});
