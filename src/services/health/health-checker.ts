// Asks the nodes of a service regularly how they are.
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
import type { Judge, NodeInfo, NodeStatus, StatusChange } from '../registry/node-info.ts';
import { decideStatus, type ProbeResult } from './decide-status.ts';
import { type Probe, probeOnce } from './probe.ts';

/** Anything that lists the nodes of a service as they are now, such as a `ServiceView`. */
export interface NodeList {
  readonly nodes: readonly NodeInfo[];
}

export interface HealthCheckerOptions {
  /**
   * Asks a node how it is, for example with a request to its address. The node does not work if
   * the probe throws, or returns `false`, an error, a response with a status from 400, or an object
   * such as `{ ok: false }` or `{ status: 'down' }`. Return `{ degraded: reason }` if it works, but
   * not well. Pass on the signal, which is aborted when the time is up.
   */
  readonly probe: Probe;
  /** How often each node is asked, in ms, up to a tenth more or less. Default 5000. */
  readonly checkIntervalMs?: number;
  /** How long a probe may take, in ms. Default 1000. */
  readonly timeoutMs?: number;
  /** The number of failures in a row after which a node is `failed`. Default 3. */
  readonly failureThreshold?: number;
  /** The number of successes in a row after which it is `healthy`. Default 2. */
  readonly successThreshold?: number;
  /** The most probes at once. Default 32. */
  readonly concurrency?: number;
  /** When a node that answers is `degraded`. Default: only when the probe says so. */
  readonly degraded?: DegradedLimits;
  /** Returns a number from 0 to 1. Default: `Math.random`. */
  readonly random?: () => number;
  /** Default: the system clock. */
  readonly clock?: Clock;
}

export interface DegradedLimits {
  /** When it takes longer to answer, in ms. */
  readonly latencyMs?: number;
  /** When a larger fraction of its last 20 probes failed. */
  readonly errorRate?: number;
}

export interface HealthEvents {
  /** The checker takes a node for something else than before. */
  status: (change: StatusChange) => void;
}

interface Checked {
  node: NodeInfo;
  status: NodeStatus;
  results: readonly ProbeResult[];
  dueMs: number;
  /** True while it waits for its turn. */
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
 * Probes the nodes of a service, and tells what it takes them for. A node begins as `unknown`.
 * After that, several results in a row decide, so one lost packet changes nothing.
 *
 * Only nodes that are `up` are asked. One that drains is `shuttingDown`, whatever its probes say.
 */
export class HealthChecker extends HostEmitter<HealthEvents> implements Judge {
  readonly #options: Required<Omit<HealthCheckerOptions, 'degraded' | 'clock'>>;
  readonly #limits: Required<DegradedLimits>;
  readonly #clock: Clock;
  readonly #background: Clock;
  readonly #checked = new Map<string, Checked>();
  readonly #waiting = new Deque<Checked>();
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
   * Begins to probe the nodes in `list`, which is looked at again and again, at least once a
   * second. It does not keep the process alive.
   */
  start(list: NodeList): void {
    checkArgument('HealthChecker.start: list', list, NODES);
    this.stop();
    this.#look(list);
  }

  /** Ends the probes. What is known of the nodes stays. */
  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    for (const checked of this.#waiting.clear()) checked.isWaiting = false;
  }

  statusOf(node: NodeInfo): NodeStatus {
    if (node.state === 'draining') return 'shuttingDown';
    const checked = this.#checked.get(node.id);
    return checked?.node.incarnation === node.incarnation ? checked.status : 'unknown';
  }

  /**
   * The last 20 results of a node, the latest at the end. Empty for nodes that are not in the list.
   */
  results(id: string): readonly ProbeResult[] {
    return this.#checked.get(id)?.results ?? [];
  }

  /**
   * Probes a node now. It never rejects: a failure is in the result. The result counts for the
   * status of a node that is in the list. While the node is being probed, that result is returned.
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

  /** Takes in the nodes as they are now, and lets those that are due wait for their turn. */
  #look(list: NodeList): void {
    const now = this.#clock.now();
    const { checkIntervalMs, random } = this.#options;
    const tickMs = Math.ceil(Math.min(1000, checkIntervalMs / 5));
    this.#cancel = this.#background.after(tickMs, () => this.#look(list));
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
    this.#tell(node, from);
  }

  #forgetOthers(nodes: readonly NodeInfo[]): void {
    const listed = new Set(nodes.map(({ id }) => id));
    for (const id of this.#checked.keys()) if (!listed.has(id)) this.#checked.delete(id);
  }

  #record(checked: Checked, result: ProbeResult): void {
    // The node may have left, or have been replaced by another process, while it was probed.
    if (!this.#isKnown(checked)) return;
    const from = this.statusOf(checked.node);
    checked.results = [...checked.results, result].slice(-KEPT_RESULTS);
    const thresholds = { ...this.#options, errorRate: this.#limits.errorRate };
    checked.status = decideStatus(checked.status, checked.results, thresholds);
    this.#tell(checked.node, from);
  }

  #isKnown(checked: Checked): boolean {
    return this.#checked.get(checked.node.id) === checked;
  }

  #tell(node: NodeInfo, from: NodeStatus): void {
    const to = this.statusOf(node);
    if (to !== from) this.emit('status', { node: node.id, from, to });
  }
}
