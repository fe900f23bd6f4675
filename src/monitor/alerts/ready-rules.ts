// The ready-made alerts. Each has one row, from which both the rules of an `AlertManager` and those
// of Prometheus are made, so that they cannot differ.
import { checkOptions, type Rule, type Rules, wholeNumber } from '../../lib/check-arguments.ts';
import type { AlertRule } from './alert-rule.ts';
import { HEARD_MS, SPARE_FROM, WINDOW_MS } from './node-readings.ts';

/** What is slow and what is little space, as the options of your nodes and peers decide it. */
export interface AlertRulesOptions {
  /** Default: [1000, 2000]. */
  readonly electionTimeoutMs?: readonly [min: number, max: number];
  /** Default: 64 MiB. */
  readonly minFreeBytes?: number;
  /**
   * For how long another site may be silent, in ms. Set it above the longest `pullIntervalMs`.
   * Default 300,000.
   */
  readonly maxSilenceMs?: number;
}

export interface ReadyRule {
  readonly rule: AlertRule;
  /** The reading in the query language of Prometheus, with times in seconds. */
  readonly query: string;
  /** It only begins to fire while this has a value, too. */
  readonly only?: string;
  /** It also fires while this has a value. A process that has ended tells nobody of itself. */
  readonly also?: string;
}

const MINUTE_MS = 60_000;
const CHANGES_MS = 15 * MINUTE_MS;
/** For so long, something that no longer gives numbers counts as missing, not as removed. */
const REMEMBERED = '1d';

const TIMEOUTS: Rule = {
  accepted: 'a pair of whole numbers, as for a RaftNode',
  accepts: (value) => Array.isArray(value) && value.length === 2 && value.every(Number.isInteger),
};
const OPTIONS: Rules = {
  electionTimeoutMs: TIMEOUTS,
  minFreeBytes: wholeNumber(0),
  maxSilenceMs: wholeNumber(1),
};

/** The ready-made rules for `AlertManager`. Throws ERR_INVALID_OPTION. */
export function alertRules(options: AlertRulesOptions = {}): readonly AlertRule[] {
  return readyRules('alertRules', options).map(({ rule }) => rule);
}

/** Throws ERR_INVALID_OPTION, which names the call. */
export function readyRules(call: string, options: AlertRulesOptions): readonly ReadyRule[] {
  checkOptions(call, options, OPTIONS);
  const { electionTimeoutMs = [1000, 2000], minFreeBytes = 64 * 1024 * 1024 } = options;
  const [timeoutMs] = electionTimeoutMs;
  return [
    ...quorumRules(timeoutMs),
    ...replicationRules(),
    ...memberRules(timeoutMs, minFreeBytes),
    ...SYNC_RULES,
    ...presenceRules(options.maxSilenceMs ?? 5 * MINUTE_MS),
  ].map((row) => ({ ...row, rule: { keepMs: MINUTE_MS, ...row.rule } }));
}

function quorumRules(timeoutMs: number): readonly ReadyRule[] {
  const canCommit = 'max by (cluster_name) (coxswain_cluster_can_commit)';
  const before = `last_over_time(coxswain_cluster_can_commit[${REMEMBERED}])`;
  const members = 'group by (cluster_name, member) (coxswain_voters)';
  return [
    {
      rule: {
        name: 'no-leader',
        metric: 'can_commit',
        when: '<',
        threshold: 1,
        holdMs: 30_000,
        severity: 'critical',
        advice: 'Writes wait: start the members that are down, and see if they reach each other.',
      },
      query: canCommit,
      also: `max by (cluster_name) (${before}) unless ${canCommit}`,
    },
    {
      rule: {
        name: 'member-down',
        metric: 'peer_silent_ms',
        when: '>',
        threshold: timeoutMs,
        holdMs: MINUTE_MS,
        severity: 'warning',
        advice: 'Start the member again, or replace it if its machine is lost.',
      },
      query: 'max by (cluster_name, peer) (coxswain_peer_silent_seconds)',
      // A member that the leader can name has its alert already.
      also:
        '(max by (cluster_name) (coxswain_voters + coxswain_learners)' +
        ` - count by (cluster_name) (${members}) > 0)` +
        ` unless on (cluster_name) (coxswain_peer_silent_seconds > ${timeoutMs / 1000})`,
    },
    {
      rule: {
        name: 'no-spare-voter',
        metric: 'spare_voters',
        when: '<',
        threshold: 1,
        holdMs: 5 * MINUTE_MS,
        severity: 'warning',
        advice: 'The next failure stops all writes: bring back the voter that is missing.',
      },
      query:
        'max by (cluster_name) (coxswain_cluster_fault_tolerance' +
        ` and coxswain_cluster_voters >= ${SPARE_FROM})`,
    },
  ];
}

function replicationRules(): readonly ReadyRule[] {
  return [
    {
      rule: {
        name: 'leader-changes',
        metric: 'leader_changes_per_voter',
        when: '>',
        threshold: 1,
        over: { ms: CHANGES_MS, as: 'increase' },
        severity: 'warning',
        advice: 'Something interrupts the leaders: look for a slow disk or a blocked event loop.',
      },
      // `increase` extrapolates, so it is not a whole number.
      query:
        `max by (cluster_name) (round(increase(coxswain_leader_changes_total` +
        `[${CHANGES_MS / 1000}s])) / coxswain_voters)`,
    },
    {
      rule: {
        name: 'peer-behind',
        metric: 'peer_lag_entries',
        when: '>',
        threshold: 10_000,
        clear: 1000,
        holdMs: 5 * MINUTE_MS,
        severity: 'warning',
        advice: 'The follower does not keep up: compare its disk and network with the others.',
      },
      query: 'max by (cluster_name, peer) (coxswain_peer_lag_entries)',
      only:
        'max by (cluster_name, peer) (coxswain_peer_match_index > 0' +
        ` and coxswain_peer_silent_seconds < ${HEARD_MS / 1000})`,
    },
  ];
}

function memberRules(timeoutMs: number, minFreeBytes: number): readonly ReadyRule[] {
  const slow: Pick<AlertRule, 'when' | 'threshold' | 'clear' | 'holdMs' | 'severity'> = {
    when: '>',
    threshold: timeoutMs / 4,
    clear: timeoutMs / 10,
    holdMs: 10 * MINUTE_MS,
    severity: 'warning',
  };
  return [
    {
      rule: {
        name: 'member-stopped',
        metric: 'has_failed',
        when: '>',
        threshold: 0,
        severity: 'critical',
        advice: 'The member has stopped by itself: its log or the event fault names the error.',
      },
      query:
        'max by (cluster_name, member) (coxswain_health{health="stopped"}' +
        ' unless on (cluster_name, member) coxswain_health_reason{reason="closed"})',
    },
    {
      rule: {
        name: 'machine-differs',
        metric: 'machine_differs',
        when: '>',
        threshold: 0,
        severity: 'critical',
        advice: 'It is repaired by itself; find out why the state machine gave another result.',
      },
      query: 'max by (cluster_name, member) (coxswain_health_reason{reason="machine-differs"})',
    },
    {
      rule: {
        name: 'store-slow',
        metric: 'store_write_p99_ms',
        ...slow,
        advice: 'Writes to the log take so long that elections may follow: give it a faster disk.',
      },
      query: p99('coxswain_store_write_seconds'),
    },
    {
      rule: {
        name: 'loop-late',
        metric: 'loop_lateness_p99_ms',
        ...slow,
        advice: 'Something blocks the event loop: move long computations to a worker.',
      },
      query: p99('coxswain_turn_lateness_seconds'),
    },
    {
      rule: {
        name: 'disk-low',
        metric: 'free_bytes',
        when: '<',
        threshold: 2 * minFreeBytes,
        clear: 3 * minFreeBytes,
        holdMs: MINUTE_MS,
        severity: 'critical',
        advice: 'Free some space, or the leader soon refuses commands.',
      },
      query: 'min by (cluster_name, member) (coxswain_free_bytes)',
    },
  ];
}

const SYNC_RULES: readonly ReadyRule[] = [
  {
    rule: {
      name: 'sync-lag',
      metric: 'sync_lag_ms',
      when: '>',
      threshold: 60_000,
      holdMs: 5 * MINUTE_MS,
      severity: 'warning',
      advice: 'Changes arrive late: see whether the peer can be reached, and how fast it writes.',
    },
    query: 'max by (cluster_name, peer) (coxswain_sync_lag_seconds)',
  },
  {
    rule: {
      name: 'sync-stalled',
      metric: 'sync_stalled',
      when: '>',
      threshold: 0,
      holdMs: 5 * MINUTE_MS,
      severity: 'warning',
      advice: 'Nothing is replicated although there is something to do: read the last errors.',
    },
    query: 'max by (cluster_name, peer) (coxswain_sync_stalled)',
  },
  {
    rule: {
      name: 'sync-failing',
      metric: 'sync_success_rate',
      when: '<',
      threshold: 0.95,
      clear: 0.99,
      holdMs: 5 * MINUTE_MS,
      severity: 'warning',
      advice: 'Records are refused or fail: the last errors name them.',
    },
    query: 'min by (cluster_name, peer) (coxswain_sync_success_ratio)',
  },
  {
    // A check ignores changes that are on their way, so waiting would make it no more certain.
    rule: {
      name: 'sync-differs',
      metric: 'sync_differs',
      when: '>',
      threshold: 0,
      severity: 'warning',
      advice: 'Two sites differ: decide open conflicts, and let a checker repair the other keys.',
    },
    query: 'max by (cluster_name, peer) (coxswain_sync_differs)',
  },
];

function presenceRules(maxSilenceMs: number): readonly ReadyRule[] {
  return [
    {
      rule: {
        name: 'sync-silent',
        metric: 'sync_silent_ms',
        when: '>',
        threshold: maxSilenceMs,
        severity: 'warning',
        advice:
          'The peer is not heard, so its changes may be missing: see if it runs and connects.',
      },
      query: 'min by (cluster_name, peer) (coxswain_sync_silent_seconds)',
    },
    {
      rule: {
        name: 'sync-paused',
        metric: 'sync_paused_ms',
        when: '>',
        threshold: 15 * MINUTE_MS,
        severity: 'warning',
        advice:
          'Replication with the peer was paused and not resumed: call resume() on the engine.',
      },
      query: 'max by (cluster_name, peer) (coxswain_sync_paused_seconds)',
    },
  ];
}

function p99(histogram: string): string {
  const buckets = `rate(${histogram}_bucket[${WINDOW_MS / 1000}s])`;
  return `histogram_quantile(0.99, sum by (cluster_name, member, le) (${buckets}))`;
}
