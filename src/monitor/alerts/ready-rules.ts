// The built-in alerts. Each has one row, from which the rules for both `AlertManager` and
// Prometheus are derived, so that they cannot differ.

import { checkOptions, type Rule, type Rules, wholeNumber } from '../../lib/check-arguments.ts';
import { EXPIRY_NOTICE_MS } from '../certificate-metrics.ts';
import type { AlertRule } from './alert-rule.ts';
import { HEARD_MS, SPARE_FROM, WINDOW_MS } from './node-readings.ts';

/** The settings of your nodes and peers from which the built-in rules derive their thresholds. */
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
  /** The reading in PromQL, with times in seconds. Each grouping begins with `cluster_name`. */
  readonly query: string;
  /** The alert only starts to fire while this query has a value too. */
  readonly only?: string;
  /** The alert also fires while this query has a value. A crashed process cannot raise an alert. */
  readonly also?: string;
}

const MINUTE_MS = 60_000;
const CHANGES_MS = 15 * MINUTE_MS;
/** For this long, a series that has stopped counts as missing, not as removed. */
const REMEMBERED = '1d';

const TIMEOUTS: Rule = {
  accepted: 'a pair of whole numbers, as for a RaftNode',
  accepts: (value) => Array.isArray(value) && value.length === 2 && value.every(Number.isInteger),
};
export const RULE_OPTIONS: Rules = {
  electionTimeoutMs: TIMEOUTS,
  minFreeBytes: wholeNumber(0),
  maxSilenceMs: wholeNumber(1),
};

/** Returns the built-in rules for `AlertManager`. Throws ERR_INVALID_OPTION. */
export function alertRules(options: AlertRulesOptions = {}): readonly AlertRule[] {
  checkOptions('alertRules', options, RULE_OPTIONS);
  return readyRules(options).map(({ rule }) => rule);
}

export function readyRules(options: AlertRulesOptions): readonly ReadyRule[] {
  const { electionTimeoutMs = [1000, 2000], minFreeBytes = 64 * 1024 * 1024 } = options;
  const [timeoutMs] = electionTimeoutMs;
  return [
    ...quorumRules(timeoutMs),
    ...replicationRules(),
    ...memberRules(),
    ...RELEASE_RULES,
    ...JOB_RULES,
    ...slownessRules(timeoutMs),
    ...capacityRules(minFreeBytes),
    BACKUP_RULE,
    ARCHIVE_RULE,
    ...CONFIGURATION_RULES,
    ...SYNC_RULES,
    ...presenceRules(options.maxSilenceMs ?? 5 * MINUTE_MS),
  ].map((row) => ({ ...row, rule: { keepMs: MINUTE_MS, ...row.rule } }));
}

function quorumRules(timeoutMs: number): readonly ReadyRule[] {
  const canCommit = 'max by (cluster_name) (coxswain_cluster_can_commit)';
  const before = `last_over_time(coxswain_cluster_can_commit[${REMEMBERED}])`;
  // A restored cluster has a new name, and is scraped at the addresses of the old one.
  const dayAgo = `coxswain_cluster_can_commit offset ${REMEMBERED}`;
  const successor = `(coxswain_cluster_can_commit == 1 unless ${dayAgo})`;
  const atSameTarget = `${before} and ignoring (member, cluster_name) ${successor}`;
  const replaced = `max by (cluster_name) (${atSameTarget})`;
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
        advice: 'Writes are blocked: start the members that are down, and check their network.',
      },
      query: canCommit,
      also: `max by (cluster_name) (${before}) unless ${canCommit} unless ${replaced}`,
    },
    {
      rule: {
        name: 'member-down',
        metric: 'peer_silent_ms',
        when: '>',
        threshold: timeoutMs,
        holdMs: MINUTE_MS,
        severity: 'warning',
        advice: 'Restart the member, or replace it if its host is lost.',
      },
      query: 'max by (cluster_name, peer) (coxswain_peer_silent_seconds)',
      // A member that the leader reports as silent already has its own alert.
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
        metric: 'unplanned_leader_changes_per_voter',
        when: '>',
        threshold: 1,
        over: { ms: CHANGES_MS, as: 'increase' },
        severity: 'warning',
        advice: 'The leader changes often: look for a slow disk or a blocked event loop.',
      },
      // `increase` extrapolates, so it is not a whole number.
      query:
        `max by (cluster_name) (round(increase(coxswain_unplanned_leader_changes_total` +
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

function memberRules(): readonly ReadyRule[] {
  return [
    {
      rule: {
        name: 'member-stopped',
        metric: 'has_failed',
        when: '>',
        threshold: 0,
        severity: 'critical',
        advice: 'The member stopped after an error: its log output or its fault event names it.',
      },
      query:
        'max by (cluster_name, member) (coxswain_health{health="stopped"}' +
        ' unless on (cluster_name, member) coxswain_health_reason{reason="closed"})',
    },
    {
      rule: {
        name: 'member-stuck',
        metric: 'stuck_ms',
        when: '>',
        threshold: 0,
        severity: 'critical',
        advice: 'The member runs, but applies no entries: its disk or its state machine hangs.',
      },
      query: 'max by (cluster_name, member) (coxswain_stuck_seconds)',
    },
    {
      rule: {
        name: 'machine-differs',
        metric: 'machine_differs',
        when: '>',
        threshold: 0,
        severity: 'critical',
        advice: 'It is repaired automatically; find out why the state machine diverged.',
      },
      query: 'max by (cluster_name, member) (coxswain_health_reason{reason="machine-differs"})',
      // A repair may begin and end between two scrapes.
      also: 'max by (cluster_name, member) (increase(coxswain_divergences_total[5m])) > 0',
    },
    {
      rule: {
        name: 'machine-faulty',
        metric: 'machine_faulty',
        when: '>',
        threshold: 0,
        severity: 'critical',
        advice: 'A state machine is suspended, or cannot be saved: the log output says where.',
      },
      query:
        'max by (cluster_name, member)' +
        ' (coxswain_health_reason{reason=~"machine-suspended|machine-unsaved"})',
    },
    {
      rule: {
        name: 'messages-stuck',
        metric: 'messages_stuck',
        when: '>',
        threshold: 0,
        severity: 'warning',
        advice: "An outbox has dead letters or no consumer: the leader's log output says which.",
      },
      query: 'max by (cluster_name, member) (coxswain_health_reason{reason="messages-stuck"})',
    },
  ];
}

const RELEASE_RULES: readonly ReadyRule[] = [
  {
    rule: {
      name: 'machine-missing',
      metric: 'machine_missing',
      when: '>',
      threshold: 0,
      severity: 'warning',
      advice:
        'The build lacks a stored machine. Deploy it again, or run `coxswain machine remove`.',
    },
    query: 'max by (cluster_name, member) (coxswain_health_reason{reason="machine-missing"})',
  },
  {
    rule: {
      name: 'timers-overdue',
      metric: 'timer_overdue_ms',
      when: '>',
      threshold: MINUTE_MS,
      holdMs: MINUTE_MS,
      severity: 'warning',
      advice: "A due timer does not fire: see whether the leader's build has that timer.",
    },
    query: 'min by (cluster_name, machine) (coxswain_custom_machine_timer_overdue_seconds)',
  },
  {
    rule: {
      name: 'addition-blocked',
      metric: 'blocked_additions',
      when: '>',
      threshold: 0,
      severity: 'warning',
      advice: 'A new field or unique index cannot be added: the log output says what to do.',
    },
    query: 'max by (cluster_name, machine) (coxswain_custom_machine_blocked_additions)',
  },
];

/** The hold times outlast the retries of a run, and the first runs after an outage. */
const JOB_RULES: readonly ReadyRule[] = [
  {
    rule: {
      name: 'job-failed',
      metric: 'job_failed',
      when: '>',
      threshold: 0,
      holdMs: MINUTE_MS,
      severity: 'warning',
      advice: 'The last run of a job failed: the command coxswain jobs shows the error.',
    },
    query: 'max by (cluster_name, job_name) (coxswain_job_failed)',
  },
  {
    rule: {
      name: 'job-overdue',
      metric: 'job_overdue',
      when: '>',
      threshold: 0,
      holdMs: MINUTE_MS,
      severity: 'warning',
      advice: 'No process runs the job: start one, or delete the schedule of a retired job.',
    },
    query: 'max by (cluster_name, job_name) (coxswain_job_overdue)',
  },
];

function slownessRules(timeoutMs: number): readonly ReadyRule[] {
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
        name: 'store-slow',
        metric: 'store_write_p99_ms',
        ...slow,
        advice: 'Log writes are slow enough to cause elections: use a faster disk.',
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
  ];
}

function capacityRules(minFreeBytes: number): readonly ReadyRule[] {
  return [
    {
      rule: {
        name: 'store-damaged',
        metric: 'store_damages',
        when: '>',
        threshold: 0,
        severity: 'warning',
        advice: 'The member has replaced damaged data. Check its disk, then restart the member.',
      },
      query: 'max by (cluster_name, member) (coxswain_store_damages_total)',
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
        advice: 'Free some disk space, or the leader will soon refuse commands.',
      },
      query: 'min by (cluster_name, member) (coxswain_free_bytes)',
    },
    {
      rule: {
        name: 'quota-near',
        metric: 'quota_used_ratio',
        when: '>',
        threshold: 0.8,
        clear: 0.7,
        severity: 'critical',
        advice: 'Delete data or add memory, or the leader will soon refuse writes.',
      },
      query:
        'max by (cluster_name, member) (coxswain_quota_used_bytes / coxswain_quota_limit_bytes)',
    },
  ];
}

/** Without any backup the age is decades, so the hold time is what the first one may take. */
const BACKUP_RULE: ReadyRule = {
  rule: {
    name: 'backup-overdue',
    metric: 'backup_age_periods',
    when: '>',
    threshold: 1.5,
    holdMs: 10 * MINUTE_MS,
    severity: 'warning',
    advice: "The last backup is too old, or none exists: the member's log output says why.",
  },
  query:
    'max by (cluster_name, member) (coxswain_backup_age_seconds / coxswain_backup_period_seconds)',
};

const ARCHIVE_RULE: ReadyRule = {
  rule: {
    name: 'backup-log-overdue',
    metric: 'backup_log_overdue',
    when: '>',
    threshold: 1,
    severity: 'warning',
    advice: "New entries are not being archived: the member's log output says why.",
  },
  query:
    'max by (cluster_name, member) (coxswain_backup_log_age_seconds' +
    ' / clamp_min(10 * coxswain_backup_log_period_seconds, 60))',
};

const CONFIGURATION_RULES: readonly ReadyRule[] = [
  {
    rule: {
      name: 'tokens-unreadable',
      metric: 'tokens_file_failing',
      when: '>',
      threshold: 0,
      severity: 'warning',
      advice: 'The previous tokens stay active: repair the file of tokens, as the log output says.',
    },
    query: 'max by (cluster_name, member) (coxswain_tokens_file_failing)',
  },
  {
    rule: {
      name: 'certificate-expiring',
      metric: 'certificate_remaining_ms',
      when: '<',
      threshold: EXPIRY_NOTICE_MS,
      severity: 'warning',
      advice: "Renew the certificate that the member's log output names.",
    },
    query: 'min by (cluster_name, member) (coxswain_certificate_remaining_seconds)',
  },
  {
    rule: {
      name: 'live-stale',
      metric: 'live_age_ms',
      when: '>',
      threshold: MINUTE_MS,
      holdMs: MINUTE_MS,
      severity: 'warning',
      advice: 'A process gets no changes of its keys: its log output says why.',
    },
    query: 'coxswain_live_age_seconds',
  },
  {
    rule: {
      name: 'live-ignores-keys',
      metric: 'live_ignored_keys',
      when: '>',
      threshold: 0,
      holdMs: MINUTE_MS,
      severity: 'warning',
      advice: 'A process cannot use a value, or lacks one: the list of readers names the key.',
    },
    query: 'max by (cluster_name, namespace) (coxswain_readers_ignored_keys)',
  },
  {
    rule: {
      name: 'readers-stale',
      metric: 'readers_stale',
      when: '>',
      threshold: 0,
      holdMs: 2 * MINUTE_MS,
      severity: 'warning',
      advice: 'A process gets no changes of its keys: the list of readers names it.',
    },
    query: 'max by (cluster_name, namespace) (coxswain_readers_stale)',
  },
];

const SYNC_RULES: readonly ReadyRule[] = [
  {
    rule: {
      name: 'sync-lag',
      metric: 'sync_lag_ms',
      when: '>',
      threshold: 60_000,
      holdMs: 5 * MINUTE_MS,
      severity: 'warning',
      advice: 'Replication lags: check that the peer is reachable, and how fast it writes.',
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
      advice: 'Replication has stalled with changes pending: read the last errors.',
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
    // A check ignores changes in flight, so a hold time would not make it more certain.
    rule: {
      name: 'sync-differs',
      metric: 'sync_differs',
      when: '>',
      threshold: 0,
      severity: 'warning',
      advice: 'Two sites differ: resolve open conflicts, and let a checker repair the other keys.',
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
          'The peer is silent, so its changes may be missing: check that it runs and connects.',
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
    {
      rule: {
        name: 'sync-waiting',
        metric: 'sync_waiting',
        when: '>',
        threshold: 0,
        severity: 'warning',
        advice: 'A restored site does not sync until you run `coxswain peers resume`.',
      },
      query: 'max by (cluster_name) (coxswain_sync_waiting)',
    },
  ];
}

function p99(histogram: string): string {
  const buckets = `rate(${histogram}_bucket[${WINDOW_MS / 1000}s])`;
  return `histogram_quantile(0.99, sum by (cluster_name, member, le) (${buckets}))`;
}
