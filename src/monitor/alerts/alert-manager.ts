// Evaluates alert rules against readings at an interval, and notifies the host.
import type { Cancel, Clock, Logger } from '../../contracts/index.ts';
import {
  backgroundClock,
  guardLogger,
  HostEmitter,
  HostMistakes,
  systemClock,
} from '../../host/index.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  FUNCTION,
  LOGGER,
  MILLISECONDS,
  type Rule,
  type Rules,
  withMethods,
} from '../../lib/check-arguments.ts';
import { momentOf } from '../clock-pair.ts';
import { type MonitoredNode, memberLabels } from '../member-labels.ts';
import type { Metric, MetricSource } from '../metric.ts';
import { ALERTS, metricsOf } from '../monitors/monitor-table.ts';
import { type AlertRule, checkRules, type Readings } from './alert-rule.ts';
import { Notifier, type Notify } from './notifier.ts';
import {
  type Alert,
  type AlertChange,
  type ReadingsOf,
  type RuleReport,
  RuleWatch,
} from './rule-watch.ts';

/** The events of `AlertManager`. */
export interface AlertEvents {
  /** An alert has fired. */
  alert: (alert: Alert) => void;
  /** An alert that was emitted has resolved. */
  resolved: (alert: Alert) => void;
}

/** The options of `AlertManager`. */
export interface AlertManagerOptions {
  /** The rules to evaluate. `alertRules()` returns the built-in ones. */
  readonly rules: readonly AlertRule[];
  /** The sources of readings, such as `nodeReadings(node)` or a `SyncMonitor`. */
  readonly sources: readonly Readings[];
  /** How often the rules are checked, in ms. Default 5000. */
  readonly everyMs?: number;
  /**
   * Called when an alert fires, and again with `resolvedAt` when it resolves. If it throws or takes
   * 10 seconds, it is retried: five attempts in all, and then once a minute while the alert fires,
   * or for a day if it has resolved. Pass on the signal, which aborts at the timeout.
   */
  readonly notify?: Notify;
  /** Its cluster and id become labels of the metrics. */
  readonly node?: MonitoredNode;
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Default: warnings and errors go to stderr. */
  readonly logger?: Logger;
}

const KEPT = 100;

const LIST: Rule = { accepted: 'a list', accepts: Array.isArray };
const OPTIONS: Rules = {
  rules: LIST,
  sources: LIST,
  everyMs: MILLISECONDS,
  notify: FUNCTION,
  node: withMethods('metrics'),
  clock: CLOCK,
  logger: LOGGER,
};

/**
 * Evaluates alert rules in this process. It emits `alert` when a rule fires and `resolved` when it
 * stops: once each, however long the alert lasts. It does not keep the process alive.
 *
 * ```ts
 * const alerts = new AlertManager({
 *   rules: alertRules(),
 *   sources: [nodeReadings(node)],
 *   notify: ({ of, rule }) => console.error(rule.name, of, rule.advice),
 * });
 * ```
 */
export class AlertManager
  extends HostEmitter<AlertEvents>
  implements MetricSource, AsyncDisposable
{
  readonly #watches: readonly RuleWatch[];
  readonly #sources: readonly Readings[];
  readonly #everyMs: number;
  readonly #node: MonitoredNode | undefined;
  readonly #clock: Clock;
  readonly #mistakes: HostMistakes;
  readonly #notifier: Notifier | undefined;
  #recent: readonly Alert[] = [];
  #cancel: Cancel | undefined;
  #isClosed = false;

  /** Starts checking the rules. Throws ERR_INVALID_OPTION. */
  constructor(options: AlertManagerOptions) {
    super();
    checkOptions('AlertManager', options, OPTIONS);
    const { clock = backgroundClock, everyMs = 5000, logger, node, notify } = options;
    const { rules, sources } = options;
    checkArgument('AlertManager: rules', rules, LIST);
    checkRules('AlertManager', rules);
    checkArgument('AlertManager: sources', sources, LIST);
    for (const [at, source] of sources.entries()) {
      checkArgument(`AlertManager: sources[${at}]`, source, withMethods('read'));
    }
    this.#watches = rules.map((rule) => new RuleWatch(rule));
    this.#sources = [...sources];
    this.#everyMs = everyMs;
    this.#node = node;
    this.#clock = clock;
    const guarded = guardLogger(logger);
    this.#mistakes = new HostMistakes(guarded);
    this.#notifier =
      notify && new Notifier(notify, options.clock ?? systemClock, clock, guarded, this.#mistakes);
    this.#checkLater();
  }

  /** Returns the alerts that are firing. */
  active(): readonly Alert[] {
    return this.#watches.flatMap((watch) => watch.active());
  }

  /** Returns the last 100 resolved alerts, oldest first. */
  recent(): readonly Alert[] {
    return this.#recent;
  }

  /**
   * Returns every rule with its readings. A rule without readings cannot fire: its subject does not
   * exist at the moment, or its metric name is misspelt.
   */
  rules(): readonly RuleReport[] {
    return this.#watches.map((watch) => watch.report());
  }

  /** Checks all rules now, in addition to the periodic checks. */
  check(): void {
    if (this.#isClosed) return;
    const readings = this.#read();
    const moment = momentOf(this.#clock);
    const changes = this.#watches.flatMap((watch) => {
      return watch.check(readings.get(watch.rule.metric) ?? new Map(), moment);
    });
    const ended = changes.flatMap(({ alert }) => (alert.resolvedAt === undefined ? [] : [alert]));
    this.#recent = [...this.#recent, ...ended].slice(-KEPT);
    for (const change of changes) this.#announce(change);
  }

  /** Returns the metrics about alerts, for the exporters. */
  collect(): readonly Metric[] {
    const labels = memberLabels(this.#node);
    const rules = this.#watches.map((watch) => {
      const { name, severity } = watch.rule;
      const values = { active: watch.active().length };
      return { of: name, labels: { ...labels, rule: name, severity }, values };
    });
    const values = { failures: this.#notifier?.failures ?? 0 };
    return metricsOf(ALERTS, [...rules, { of: undefined, labels, values }]);
  }

  /** Stops checking. Pending notifications get one more attempt before it resolves. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancel?.();
    await this.#notifier?.close();
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkLater(): void {
    this.#cancel = this.#clock.after(this.#everyMs, () => {
      this.check();
      // A listener may have closed it.
      if (!this.#isClosed) this.#checkLater();
    });
  }

  #announce({ alert, isTold }: AlertChange): void {
    if (!isTold) return;
    this.emit(alert.resolvedAt === undefined ? 'alert' : 'resolved', alert);
    this.#notifier?.enqueue(alert);
  }

  #read(): ReadonlyMap<string, ReadingsOf> {
    const readings = new Map<string, Map<string | undefined, number | 'gone'>>();
    for (const source of this.#sources) {
      for (const [metric, value, of] of this.#readOne(source)) {
        const known = readings.get(metric) ?? new Map();
        readings.set(metric, known);
        // A value wins over `gone`: another member may have taken over the subject.
        if (value !== 'gone' || !known.has(of)) known.set(of, value);
      }
    }
    return readings;
  }

  /** If the source throws, or returns anything but readings, all its readings count as missing. */
  #readOne(source: Readings): ReturnType<Readings['read']> {
    try {
      return [...source.read()].map(([...reading]) => reading);
    } catch (error) {
      this.#mistakes.tell('a source of an AlertManager threw', error);
      return [];
    }
  }
}
