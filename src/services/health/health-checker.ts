// Active health checks: probes each node of a service at an interval.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { backgroundClock, HostEmitter, systemClock } from '../../host/index.ts';
import {
  above,
  CLOCK,
  checkArgument,
  checkOptions,
  FUNCTION,
  isObject,
  MILLISECONDS,
  type Rule,
  type Rules,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { Deque } from '../../lib/deque.ts';
import type { HealthStatus, Judge, NodeInfo, StatusChange } from '../registry/node-info.ts';
import { decideStatus, type ProbeResult } from './decide-status.ts';
import { type Probe, probeOnce } from './probe.ts';

/** A live list of the nodes of a service, such as a `ServiceView`. */
export interface NodeList {
  readonly nodes: readonly NodeInfo[];
}

/** The options of `HealthChecker`. */
export interface HealthCheckerOptions {
  /**
   * Checks one node, for example with a request to its address. The probe fails if it throws, or
   * returns `false`, an error, a response with status 400 or above, or an object such as `{ ok:
   * false }`, `{ healthy: false }`, or one whose `status` is `'down'`, `'error'` or `'fail'`. A
   * response may have `statusCode` instead. Return `{ degraded: reason }` if the node works, but
   * not well. Any other result is a success. Pass on the signal, which aborts at the timeout.
   */
  readonly probe: Probe;
  /** The interval between probes of a node, in ms, with 10 % jitter. Default 5000. */
  readonly checkIntervalMs?: number;
  /** How long a probe may take, in ms. Default 1000. */
  readonly timeoutMs?: number;
  /** The number of failures in a row after which a node is `failed`. Default 3. */
  readonly failureThreshold?: number;
  /** The number of successes in a row after which it is `healthy`. Default 2. */
  readonly successThreshold?: number;
  /** The maximum number of concurrent probes. Default 32. */
  readonly concurrency?: number;
  /** Limits above which a responsive node is `degraded`. Default: only if the probe says so. */
  readonly degraded?: DegradedLimits;
  /** Returns a number from 0 to 1. Default: `Math.random`. */
  readonly random?: () => number;
  /** Default: the system clock. */
  readonly clock?: Clock;
}

/** The limits above which a node is `degraded`. */
export interface DegradedLimits {
  /** The latency of a probe, in ms. */
  readonly latencyMs?: number;
  /** The fraction of the last 20 probes that failed. */
  readonly errorRate?: number;
}

/** The events of `HealthChecker` and `PhiAccrualDetector`. */
export interface HealthEvents {
  /** The health status of a node has changed. */
  status: (change: StatusChange) => void;
}

interface ProbedNode {
  node: NodeInfo;
  status: HealthStatus;
  results: readonly ProbeResult[];
  heardAt?: number;
  dueMs: number;
  /** True while its probe is queued. */
  isWaiting: boolean;
  probing: Promise<ProbeResult> | undefined;
}

const KEPT_RESULTS = 20;

const NODES: Rule = {
  accepted: 'an object with a list of nodes',
  accepts: (value) => isObject(value) && Array.isArray(Reflect.get(value, 'nodes')),
};
const OPTIONS: Rules = {
  probe: FUNCTION,
  checkIntervalMs: MILLISECONDS,
  timeoutMs: MILLISECONDS,
  failureThreshold: wholeNumber(1, KEPT_RESULTS),
  successThreshold: wholeNumber(1, KEPT_RESULTS),
  concurrency: wholeNumber(1, 10_000),
  degraded: { accepted: 'an object', accepts: isObject },
  random: FUNCTION,
  clock: CLOCK,
};
const DEGRADED: Rules = { latencyMs: MILLISECONDS, errorRate: above(0, 1) };

/**
 * Probes the nodes of a service and reports their health status. A node starts as `unknown`. It
 * takes several consecutive results to change the status, so one lost packet changes nothing.
 *
 * Only nodes that are `up` are probed. A draining node is `shuttingDown`, regardless of its probes.
 *
 * ```ts
 * const checker = new HealthChecker({
 *   probe: (node, signal) => fetch(`${node.address}/health`, { signal }),
 * });
 * checker.start(registry.view('stock'));
 * ```
 */
export class HealthChecker extends HostEmitter<HealthEvents> implements Judge {
  readonly #options: Required<Omit<HealthCheckerOptions, 'degraded' | 'clock'>>;
  readonly #limits: Required<DegradedLimits>;
  readonly #clock: Clock;
  readonly #background: Clock;
  readonly #checked = new Map<string, ProbedNode>();
  readonly #waiting = new Deque<ProbedNode>();
  #probes = 0;
  #cancel: Cancel | undefined;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: HealthCheckerOptions) {
    super();
    checkOptions('HealthChecker', options, OPTIONS);
    checkArgument('HealthChecker: probe', options.probe, FUNCTION);
    const { clock, concurrency = 32, degraded = {}, probe, random = Math.random } = options;
    checkOptions('HealthChecker: degraded', degraded, DEGRADED);
    const { checkIntervalMs = 5000, timeoutMs = 1000 } = options;
    const { failureThreshold = 3, successThreshold = 2 } = options;
    this.#options = {
      checkIntervalMs,
      concurrency,
      failureThreshold,
      probe,
      random,
      successThreshold,
      timeoutMs,
    };
    this.#limits = {
      latencyMs: degraded.latencyMs ?? Infinity,
      errorRate: degraded.errorRate ?? 1,
    };
    this.#clock = clock ?? systemClock;
    this.#background = clock ?? backgroundClock;
  }

  /**
   * Starts probing the nodes in `list`, which is reread at least once a second. It does not keep
   * the process alive.
   */
  start(list: NodeList): void {
    checkArgument('HealthChecker.start: list', list, NODES);
    this.stop();
    this.#poll(list);
  }

  /** Stops probing. The nodes keep their last status. */
  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    for (const checked of this.#waiting.clear()) checked.isWaiting = false;
  }

  /** Returns the current health status of a node. */
  statusOf(node: NodeInfo): HealthStatus {
    if (node.state === 'draining') return 'shuttingDown';
    const checked = this.#checked.get(node.id);
    return checked?.node.incarnation === node.incarnation ? checked.status : 'unknown';
  }

  /** Returns when this incarnation of a node last passed a probe, in ms since 1970. */
  heardAt(id: string): number | undefined {
    return this.#checked.get(id)?.heardAt;
  }

  /** Returns a node's last 20 results, oldest first. Empty for a node that is not in the list. */
  results(id: string): readonly ProbeResult[] {
    return this.#checked.get(id)?.results ?? [];
  }

  /**
   * Probes a node now. It never rejects: a failure is in the result. If the node is in the list,
   * the result counts towards its status. If a probe is already running, returns that probe's
   * result.
   */
  checkNode(node: NodeInfo): Promise<ProbeResult> {
    const checked = this.#checked.get(node.id);
    if (checked?.node.incarnation !== node.incarnation) return this.#probe(node);
    checked.probing ??= this.#probe(node).then((result) => {
      checked.probing = undefined;
      this.#record(checked, result);
      return result;
    });
    return checked.probing;
  }

  #probe(node: NodeInfo): Promise<ProbeResult> {
    const limits = { timeoutMs: this.#options.timeoutMs, latencyMs: this.#limits.latencyMs };
    return probeOnce(this.#clock, this.#options.probe, node, limits);
  }

  /** Rereads the list, and queues the nodes that are due for a probe. */
  #poll(list: NodeList): void {
    const now = this.#clock.now();
    const { checkIntervalMs, random } = this.#options;
    const tickMs = Math.ceil(Math.min(1000, checkIntervalMs / 5));
    this.#cancel = this.#background.after(tickMs, () => this.#poll(list));
    const { nodes } = list;
    for (const node of nodes) this.#update(node);
    if (this.#checked.size > nodes.length) this.#forgetOthers(nodes);
    for (const checked of this.#checked.values()) {
      if (checked.dueMs > now || checked.node.state !== 'up' || checked.isWaiting) continue;
      checked.dueMs = now + checkIntervalMs * (0.9 + 0.2 * random());
      checked.isWaiting = true;
      this.#waiting.push(checked);
    }
    this.#begin();
  }

  #begin(): void {
    while (this.#probes < this.#options.concurrency) {
      const checked = this.#waiting.shift();
      if (checked === undefined) return;
      checked.isWaiting = false;
      if (!this.#isKnown(checked)) continue;
      this.#probes += 1;
      void this.checkNode(checked.node).then(() => {
        this.#probes -= 1;
        this.#begin();
      });
    }
  }

  #update(node: NodeInfo): void {
    const known = this.#checked.get(node.id);
    if (known?.node === node) return;
    const from = known === undefined ? 'unknown' : this.statusOf(known.node);
    if (known?.node.incarnation === node.incarnation) known.node = node;
    else {
      const fresh = { results: [], dueMs: 0, isWaiting: false, probing: undefined };
      this.#checked.set(node.id, { node, status: 'unknown', ...fresh });
    }
    this.#emitStatus(node, from);
  }

  #forgetOthers(nodes: readonly NodeInfo[]): void {
    const listed = new Set(nodes.map(({ id }) => id));
    for (const id of this.#checked.keys()) if (!listed.has(id)) this.#checked.delete(id);
  }

  #record(checked: ProbedNode, result: ProbeResult): void {
    // The node may have left, or have been replaced by another process, while it was probed.
    if (!this.#isKnown(checked)) return;
    const from = this.statusOf(checked.node);
    checked.results = [...checked.results, result].slice(-KEPT_RESULTS);
    if (result.isHealthy) checked.heardAt = Math.round(result.atMs + result.latencyMs);
    const thresholds = { ...this.#options, errorRate: this.#limits.errorRate };
    checked.status = decideStatus(checked.status, checked.results, thresholds);
    this.#emitStatus(checked.node, from);
  }

  #isKnown(checked: ProbedNode): boolean {
    return this.#checked.get(checked.node.id) === checked;
  }

  #emitStatus(node: NodeInfo, from: HealthStatus): void {
    const to = this.statusOf(node);
    if (to !== from) this.emit('status', { node: node.id, from, to });
  }
}
