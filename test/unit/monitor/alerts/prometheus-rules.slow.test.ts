// The ready-made alerts, as Prometheus runs them.
import { presets } from 'coxswain';
import { alertRules, prometheusRules } from 'coxswain/monitor';
import { describe, expect, test } from 'vitest';
import { hasPromtool, promtool, type RulesTest } from '../../../support/promtool.ts';

if (!hasPromtool) console.warn('Rules are not tried: promtool of Prometheus is not installed.');

const advice = new Map(alertRules().map(({ advice, name }) => [name, advice]));
const severity = new Map(alertRules().map(({ name, severity }) => [name, severity]));

/** At each time, whether the alert fires, and for what. */
function expecting(name: string, times: Readonly<Record<string, object | undefined>>) {
  return Object.entries(times).map(([eval_time, labels]) => {
    const exp_labels = { severity: severity.get(name), cluster_name: 'c', ...labels };
    const exp_annotations = { summary: advice.get(name) };
    const exp_alerts = labels === undefined ? [] : [{ exp_labels, exp_annotations }];
    return { eval_time, alertname: name, exp_alerts };
  });
}

/** A sample every 15 seconds, as `value x count`; `_` is none. */
function series(name: string, labels: string, ...parts: readonly string[]) {
  return { series: `coxswain_${name}{cluster_name="c",${labels}}`, values: parts.join(' ') };
}

const a = 'member="a"';
const b = 'member="a",peer="b"';

const cases: readonly RulesTest[] = [
  {
    name: 'no-leader fires after 30 seconds without writes, and when the whole cluster is silent',
    interval: '15s',
    input_series: [series('cluster_can_commit', a, '1x3', '0x8', '1x11', '_x40')],
    alert_rule_test: expecting('no-leader', {
      '1m15s': undefined,
      '1m30s': {},
      '4m45s': undefined,
      '15m': {},
    }),
  },
  ...[
    ['ends when a restored cluster commits at an old address', 'a:1', '_x60 1x40', undefined],
    ['goes on although a cluster at another address commits', 'z:1', '1x100', {}],
  ].map(([name, instance, values, atEnd]) => ({
    name: `no-leader ${name}`,
    interval: '15s',
    input_series: [
      series('cluster_can_commit', `${a},instance="a:1"`, '1x3'),
      series('cluster_can_commit', 'member="b",instance="b:1"', '1x3'),
      {
        series: `coxswain_cluster_can_commit{cluster_name="c-2",${a},instance="${instance}"}`,
        values,
      },
    ],
    alert_rule_test: expecting('no-leader', { '14m': {}, '24m': atEnd }),
  })),
  {
    name: 'member-down fires for a silent peer, and for one that nobody can name',
    interval: '15s',
    input_series: [
      series('peer_silent_seconds', b, '0.02x7', '15+15x10', '0.02x20'),
      series('voters', a, '3x80'),
      series('learners', a, '0x80'),
      series('voters', 'member="b"', '3x80'),
      series('learners', 'member="b"', '0x80'),
      series('voters', 'member="c"', '3x40', '_x40'),
      series('learners', 'member="c"', '0x40', '_x40'),
    ],
    alert_rule_test: expecting('member-down', {
      '2m45s': undefined,
      '3m': { peer: 'b' },
      '9m': undefined,
      // A series without samples is known for five minutes more.
      '18m': {},
    }),
  },
  {
    name: 'member-down fires once for a member that is silent and gives no numbers',
    interval: '15s',
    input_series: [
      series('peer_silent_seconds', b, '15+15x20'),
      series('voters', a, '3x20'),
      series('learners', a, '0x20'),
      series('voters', 'member="c"', '3x20'),
      series('learners', 'member="c"', '0x20'),
    ],
    alert_rule_test: expecting('member-down', { '3m': { peer: 'b' } }),
  },
  {
    name: 'sync-differs fires with the first check that finds a difference, until one finds none',
    interval: '15s',
    input_series: [series('sync_differs', b, '0x3', '1x7', '0x20')],
    alert_rule_test: expecting('sync-differs', {
      '45s': undefined,
      '1m': { peer: 'b' },
      '6m': undefined,
    }),
  },
  {
    name: 'leader-changes does not fire for a crash of all three members, one by one',
    interval: '15s',
    input_series: [
      series('voters', a, '3x200'),
      series('unplanned_leader_changes_total', a, '1x21', '2x21', '3x21', '4x60', '5 6 7 8x70'),
    ],
    alert_rule_test: expecting('leader-changes', {
      '16m': undefined,
      '20m': undefined,
      '33m': {},
    }),
  },
  {
    name: 'peer-behind goes on until the follower has almost caught up',
    interval: '15s',
    input_series: [
      series('peer_lag_entries', b, '20000x30', '5000x30', '500x30', '5000x30'),
      series('peer_match_index', b, '7x130'),
      series('peer_silent_seconds', b, '0x130'),
    ],
    alert_rule_test: expecting('peer-behind', {
      '4m45s': undefined,
      '5m': { peer: 'b' },
      '15m': { peer: 'b' },
      '18m': undefined,
      '30m': undefined,
    }),
  },
  {
    name: 'peer-behind believes no lag of a follower that a new leader has not heard yet',
    interval: '15s',
    input_series: [
      series('peer_lag_entries', b, '20000x60'),
      series('peer_match_index', b, '0x60'),
      series('peer_silent_seconds', b, '0x60'),
    ],
    alert_rule_test: expecting('peer-behind', { '10m': undefined }),
  },
  {
    name: 'member-stopped fires for a member that has failed, not for one that was closed',
    interval: '15s',
    input_series: [
      series('health', 'member="a",health="stopped"', '1x9'),
      series('health_reason', 'member="a",reason="closed"', '1x9'),
      series('health', 'member="b",health="stopped"', '1x9'),
      series('health_reason', 'member="b",reason="ERR_DISK_FULL"', '1x9'),
      series('health', 'member="c",health="stopped"', '0x9'),
    ],
    alert_rule_test: expecting('member-stopped', { '1m': { member: 'b' } }),
  },
  {
    name: 'machine-faulty fires for a suspended machine, not for one that is slow',
    interval: '15s',
    input_series: [
      series('health_reason', 'member="a",reason="machine-slow"', '1x9'),
      series('health_reason', 'member="b",reason="machine-suspended"', '1x9'),
    ],
    alert_rule_test: expecting('machine-faulty', { '1m': { member: 'b' } }),
  },
  {
    name: 'machine-missing fires for its own reason alone',
    interval: '15s',
    input_series: [
      series('health_reason', 'member="a",reason="machine-slow"', '1x9'),
      series('health_reason', 'member="b",reason="machine-missing"', '1x9'),
    ],
    alert_rule_test: expecting('machine-missing', { '1m': { member: 'b' } }),
  },
  {
    name: 'messages-stuck fires for its own reason alone',
    interval: '15s',
    input_series: [
      series('health_reason', 'member="a",reason="machine-slow"', '1x9'),
      series('health_reason', 'member="b",reason="messages-stuck"', '1x9'),
    ],
    alert_rule_test: expecting('messages-stuck', { '1m': { member: 'b' } }),
  },
  {
    name: 'timers-overdue fires only if the timer is overdue on all members',
    interval: '15s',
    input_series: [
      series('custom_machine_timer_overdue_seconds', 'member="a",machine="shop"', '70x9'),
      series('custom_machine_timer_overdue_seconds', 'member="a",machine="bank"', '70x9'),
      series('custom_machine_timer_overdue_seconds', 'member="b",machine="bank"', '1x9'),
    ],
    alert_rule_test: expecting('timers-overdue', { '30s': undefined, '2m': { machine: 'shop' } }),
  },
  {
    name: 'addition-blocked fires if one member reports a blocked addition',
    interval: '15s',
    input_series: [
      series('custom_machine_blocked_additions', 'member="a",machine="shop"', '0x9'),
      series('custom_machine_blocked_additions', 'member="b",machine="shop"', '1x9'),
    ],
    alert_rule_test: expecting('addition-blocked', { '1m': { machine: 'shop' } }),
  },
  {
    name: 'store-slow fires when one write in fifty takes too long',
    interval: '15s',
    input_series: [
      series('store_write_seconds_bucket', `${a},le="0.016384"`, '0+49x80'),
      series('store_write_seconds_bucket', `${a},le="0.131072"`, '0+50x80'),
      series('store_write_seconds_bucket', `${a},le="+Inf"`, '0+50x80'),
    ],
    alert_rule_test: expecting('store-slow', { '9m': undefined, '11m': { member: 'a' } }),
  },
  {
    name: 'sync-silent fires after five minutes, and sync-paused after fifteen',
    interval: '15s',
    input_series: [
      series('sync_silent_seconds', b, '0+15x80'),
      series('sync_paused_seconds', b, '0+15x80'),
    ],
    alert_rule_test: [
      ...expecting('sync-silent', { '5m': undefined, '6m': { peer: 'b' } }),
      ...expecting('sync-paused', { '15m': undefined, '16m': { peer: 'b' } }),
    ],
  },
  {
    name: 'sync-waiting fires while a restored site waits',
    interval: '1m',
    input_series: [series('sync_waiting', a, '1 1 1 0 0')],
    alert_rule_test: expecting('sync-waiting', { '2m': {}, '4m': undefined }),
  },
  {
    name: 'backup-overdue fires for an old backup and for none, but gives the first one time',
    interval: '1m',
    input_series: [
      series('backup_period_seconds', a, '3600x200'),
      series('backup_age_seconds', a, '1800000000x4', '0+60x195'),
      series('backup_period_seconds', 'member="b"', '3600x200'),
      series('backup_age_seconds', 'member="b"', '1800000000x20', '0x180'),
    ],
    alert_rule_test: expecting('backup-overdue', {
      '9m': undefined,
      '11m': { member: 'b' },
      '100m': undefined,
      '110m': { member: 'a' },
    }),
  },
  {
    name: 'no-spare-voter is silent about a cluster of two',
    interval: '15s',
    input_series: [
      series('cluster_fault_tolerance', a, '0x60'),
      series('cluster_voters', a, '2x29', '3x30'),
    ],
    alert_rule_test: expecting('no-spare-voter', { '7m': undefined, '13m': {} }),
  },
];

describe.skipIf(!hasPromtool)('Prometheus', () => {
  test('accepts the rules', async () => {
    const found = `${alertRules().length + 1} rules found`;
    expect(await promtool(prometheusRules())).toContain(found);
    expect(await promtool(prometheusRules({ by: ['job', 'env'] }))).toContain(found);
  });

  // In one run, because each one takes a second.
  test('fires each alert when it should, and no sooner', async () => {
    const { electionTimeoutMs } = presets.lan;
    const rules = prometheusRules({ electionTimeoutMs });
    await expect(promtool(rules, cases)).resolves.toContain('SUCCESS');
  });
});

test('the defaults are those of a node', () => {
  expect(prometheusRules({ electionTimeoutMs: [1000, 2000] })).toBe(prometheusRules());
  expect(prometheusRules({ minFreeBytes: 64 * 1024 * 1024 })).toBe(prometheusRules());
  const { electionTimeoutMs } = presets.lan;
  expect(prometheusRules({ electionTimeoutMs })).not.toBe(prometheusRules());
  expect(() => prometheusRules(presets.wan)).toThrow("there is no option 'heartbeatMs'");
});

test('by adds its labels to every grouping and every match', () => {
  const groups = prometheusRules({ by: ['job', 'cluster_name'] }).match(/(?<= (by|on) \().*?\)/g);
  expect(groups.filter((labels) => !labels.startsWith('cluster_name, job'))).toEqual([]);
  expect(prometheusRules({ by: [] })).toBe(prometheusRules());
});

test.each(['job', ['instance'], ['a b'], ['job) or ('], ['__name__'], [1]].map((by) => [by]))(
  'by refuses %j',
  (by) => expect(() => prometheusRules({ by })).toThrow('a list of label names'),
);
