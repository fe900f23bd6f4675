// Request metrics for the host application: rate, errors and duration.
import type { Clock } from '../../contracts/index.ts';
import { isTimeout, systemClock, TimeWindow } from '../../host/index.ts';
import {
  checkArgument,
  checkOptions,
  FUNCTION,
  type Rules,
  TEXT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import {
  type Histogram,
  type HistogramSnapshot,
  histogramOfBoth,
  histogramSince,
  latencyHistogram,
} from '../../lib/histogram.ts';
import type { Reading, Readings } from '../alerts/alert-rule.ts';
import { Lookback } from '../lookback.ts';
import { type MonitoredNode, memberLabels } from '../member-labels.ts';
import type { Metric, MetricSource } from '../metric.ts';
import { BUSINESS, type MonitorPart, metricsOf, REQUESTS, readingsOf } from './monitor-table.ts';

/** The options of `BusinessMonitor`. */
export interface BusinessMonitorOptions {
  /**
   * Its commands and reads count as the requests, unless `measure` is used. Its cluster and id
   * become labels of the metrics.
   */
  readonly node?: MonitoredNode;
  /** A `KvMachine`: its revisions are `config_changes`. */
  readonly machine?: { readonly revision: number };
  /** The window for response times and `error_rate`, in ms. Default 300,000. */
  readonly windowMs?: number;
  /** Default: the system clock. */
  readonly clock?: Clock;
}

/** The metrics of a `BusinessMonitor`. */
export interface BusinessMetrics {
  /** The number of finished requests. */
  readonly request_count: number;
  /** The 99th percentile of recent response times, in ms. Undefined without recent requests. */
  readonly response_time: number | undefined;
  /** The median of recent response times, in ms. */
  readonly response_time_p50: number | undefined;
  /** The fraction of recent requests that failed, from 0 to 1. Undefined if there were none. */
  readonly error_rate: number | undefined;
  /** The number of configuration changes. */
  readonly config_changes: number | undefined;
}

interface RequestTotals {
  readonly count: number;
  readonly errors: number;
  readonly durations: HistogramSnapshot;
}

interface RequestStats {
  readonly durations: Histogram;
  count: number;
  errors: number;
}

const MAX_NAMES = 100;
const OTHERS = 'other';
/** Errors that are a valid outcome of a request, and not a failure of the service. */
const EXPECTED_ERRORS: readonly unknown[] = ['ERR_CONDITION', 'ERR_ABORTED', 'ERR_LOCK_HELD'];
const OPTIONS: Rules = {
  node: withMethods('metrics'),
  machine: {
    accepted: 'an object with a revision',
    accepts: (value) => Number.isInteger((value as { readonly revision?: unknown })?.revision),
  },
  windowMs: wholeNumber(1),
  clock: withMethods('now'),
};

/** Measures the number, duration and error rate of your application's requests. */
export class BusinessMonitor implements MetricSource, Readings {
  readonly #options: BusinessMonitorOptions;
  readonly #clock: Clock;
  readonly #requests = new Map<string, RequestStats>();
  /** The recently measured requests, of all names. */
  readonly #recent: TimeWindow<RequestStats>;
  /** Earlier totals of the node. */
  readonly #past: Lookback<RequestTotals>;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: BusinessMonitorOptions = {}) {
    checkOptions('BusinessMonitor', options, OPTIONS);
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    const { windowMs = 300_000 } = options;
    this.#recent = new TimeWindow(windowMs, noRequests);
    this.#past = new Lookback(windowMs);
  }

  /**
   * Runs the work, and counts it as a request with this name. Give requests of one kind the same
   * name, such as the route: after 100 names, all further ones are `other`. Failed conditions and
   * aborted calls do not count as errors, unless a deadline aborted them.
   */
  async measure<T>(name: string, work: () => T | Promise<T>): Promise<T> {
    checkArgument('BusinessMonitor.measure: name', name, TEXT);
    checkArgument('BusinessMonitor.measure: work', work, FUNCTION);
    const requests = this.#requestsOf(name);
    const begunMs = this.#clock.now();
    let isError = false;
    try {
      return await work();
    } catch (error) {
      isError = !isExpectedError(error);
      throw error;
    } finally {
      const nowMs = this.#clock.now();
      for (const each of [requests, this.#recent.current(nowMs)]) {
        each.count += 1;
        each.errors += Number(isError);
        each.durations.record(nowMs - begunMs);
      }
    }
  }

  /** Returns the current request metrics. */
  metrics(): BusinessMetrics {
    const [total, recent] = this.#requests.size === 0 ? this.#ofNode() : this.#measured();
    const { count, durations, errors } = recent;
    return {
      request_count: total,
      response_time: durations.count === 0 ? undefined : durations.p99,
      response_time_p50: durations.count === 0 ? undefined : durations.p50,
      error_rate: count === 0 ? undefined : errors / count,
      config_changes: this.#options.machine?.revision,
    };
  }

  /** Requests that were measured have the label `request`. */
  collect(): readonly Metric[] {
    const labels = memberLabels(this.#options.node);
    const requests = [...this.#requests].map(([request, { count, durations, errors }]) => {
      const values = { request_count: count, error_count: errors, durations: durations.snapshot() };
      return { of: request, labels: { ...labels, request }, values };
    });
    const values = { config_changes: this.#options.machine?.revision };
    return [
      ...metricsOf(REQUESTS, requests),
      ...metricsOf(BUSINESS, [{ of: undefined, labels, values }]),
    ];
  }

  /** Returns the readings for an `AlertManager`. */
  read(): readonly Reading[] {
    const labels = memberLabels(this.#options.node);
    const part: MonitorPart = { of: labels['member'], labels, values: { ...this.metrics() } };
    return readingsOf([part]);
  }

  #requestsOf(name: string): RequestStats {
    const isNew = !this.#requests.has(name);
    const counted = isNew && this.#requests.size >= MAX_NAMES ? OTHERS : name;
    const requests = this.#requests.get(counted) ?? noRequests();
    this.#requests.set(counted, requests);
    return requests;
  }

  #measured(): readonly [total: number, recent: RequestTotals] {
    const total = [...this.#requests.values()].reduce((sum, { count }) => sum + count, 0);
    const recent = this.#recent.parts(this.#clock.now()).reduce<RequestTotals>((sum, part) => {
      return {
        count: sum.count + part.count,
        errors: sum.errors + part.errors,
        durations: histogramOfBoth(sum.durations, part.durations.snapshot()),
      };
    }, NOTHING);
    return [total, recent];
  }

  #ofNode(): readonly [total: number, recent: RequestTotals] {
    const now = totalsOf(this.#options.node);
    const before = this.#past.add(now, this.#clock.now())?.value ?? NOTHING;
    const durations = histogramSince(now.durations, before.durations);
    const recent = { count: now.count - before.count, errors: now.errors - before.errors };
    return [now.count, { ...recent, durations }];
  }
}

function noRequests(): RequestStats {
  return { durations: latencyHistogram(), count: 0, errors: 0 };
}

const NOTHING: RequestTotals = { count: 0, errors: 0, durations: latencyHistogram().snapshot() };

/** Counts the commands and reads of a member. */
function totalsOf(node: MonitoredNode | undefined): RequestTotals {
  if (node === undefined) return NOTHING;
  const { counters, histograms } = node.metrics();
  const failures = [counters.proposalsFailed, counters.readsFailed].flatMap(Object.entries<number>);
  const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
  const errors = failures
    .filter(([code]) => !EXPECTED_ERRORS.includes(code))
    .map(([, count]) => count);
  const answered = [counters.proposalsAnswered, ...Object.values(counters.readsAnswered)];
  return {
    count: sum(answered) + sum(failures.map(([, count]) => count)),
    errors: sum(errors) + counters.deadlineAborts,
    durations: histogramOfBoth(histograms.proposeMs, histograms.readMs),
  };
}

function isExpectedError(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false;
  const { code, name } = error as { readonly code?: unknown; readonly name?: unknown };
  const isAbort = code === 'ERR_ABORTED' || code === 'ABORT_ERR' || name === 'AbortError';
  return isAbort ? !isTimeout(error) : EXPECTED_ERRORS.includes(code);
}
