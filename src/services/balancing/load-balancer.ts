// A client-side load balancer. It precomputes its tables whenever a node changes, so a selection
// costs the same for three nodes as for thousands.
import { randomInt } from 'node:crypto';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { systemClock } from '../../host/index.ts';
import { checkArgument, checkOptions, FUNCTION, isObject } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { createPrng, nextFloat, type Prng } from '../../lib/prng.ts';
import { isServing, isWell } from '../registry/fitness.ts';
import type { Judge, NodeInfo } from '../registry/node-info.ts';
import { isNodeFault } from './call-errors.ts';
import { CallTracker, type PickedNode } from './call-tracker.ts';
import { checkBalancer, type LoadBalancerOptions, SELECT_OPTIONS, WEIGHT } from './options.ts';
import { effectiveWeight, rankTargets } from './rank-targets.ts';
import { CALL_OPTIONS, type CallOptions, type NodeCall, runCall } from './run-call.ts';
import { type Chooser, createChooser } from './strategies/choosers.ts';
import { hashText } from './strategies/hash-text.ts';
import { type BalancerTarget, createTarget } from './target.ts';

/** The options of `LoadBalancer.selectNode`. */
export interface SelectOptions {
  /** Calls with the same key go to the same node. Only the hashing strategies need it. */
  readonly key?: string | undefined;
  /** The ids of nodes to skip, because they have already failed this call. */
  readonly exclude?: ReadonlySet<string> | undefined;
}

const NO_OPTIONS: SelectOptions = {};
/** The interval at which the judge is polled again, so that a recovered node is used again. */
const JUDGE_POLL_MS = 1000;
/** For this long after a failed call, a node is expected to fail the next one too. */
const FAILING_MS = 1000;
/** The number of steps in which a slow start raises the weight. */
const STEPS = 20;

/**
 * Spreads calls over the nodes of a service. Draining nodes get no calls. Neither do nodes that the
 * judge reports as unhealthy or that fail their calls, as long as enough others remain.
 *
 * ```ts
 * const balancer = new LoadBalancer({ nodes: registry.view('stock') });
 * const response = await balancer.run((node, signal) => fetch(node.address, { signal }));
 * ```
 */
export class LoadBalancer {
  readonly #options: LoadBalancerOptions;
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #calls: CallTracker;
  readonly #chooser: Chooser;
  readonly #judge: Judge | undefined;
  readonly #isByKey: boolean;
  /** The list that the targets were made from. */
  #nodes: readonly NodeInfo[] | undefined;
  /** Sorted by id, so that all clients break ties in the same way. */
  #targets: readonly BalancerTarget[] = [];
  #totalWeight = 0;
  /** The next time at which an ejection ends or a slow start advances. */
  #dueMs = Number.POSITIVE_INFINITY;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: LoadBalancerOptions) {
    checkBalancer(options);
    const { clock = systemClock, ejection = {}, judge, strategy = 'leastConn' } = options;
    const { atMost = 0.5, failures = 5, forMs = 30_000 } = ejection;
    this.#options = options;
    this.#clock = clock;
    this.#judge = judge;
    this.#prng = createPrng(options.seed ?? randomInt(2 ** 32));
    this.#calls = new CallTracker({ atMost, failures, forMs }, clock);
    this.#chooser = createChooser(strategy, this.#prng);
    this.#isByKey = strategy === 'consistentHash' || strategy === 'rendezvous';
  }

  /**
   * Selects a node for one call. Call `done` on the result when the call has ended, or it counts as
   * in flight for ever. `run` does that automatically.
   *
   * Throws ERR_NO_NODES if no node is available.
   */
  selectNode(options: SelectOptions = NO_OPTIONS): PickedNode {
    if (options !== NO_OPTIONS) checkSelect(options);
    const pick = this.#select(options.key, options.exclude);
    if (pick === undefined) throw this.#noNodes();
    return pick;
  }

  /**
   * Calls a node, and fails over to another one if a retry is safe. By default, only errors that
   * guarantee that nothing was done are retried. For an idempotent call, pass `retry: { retryIf: ()
   * => true }`.
   *
   * Rejects with the error of the call; with ERR_NO_NODES if no node is available; with ERR_TIMEOUT
   * after `timeoutMs`; and with ERR_ABORTED when `signal` aborts.
   */
  async run<T>(work: NodeCall<T>, options: CallOptions = {}): Promise<T> {
    checkArgument('run: work', work, FUNCTION);
    checkOptions('run', options, CALL_OPTIONS);
    return runCall(work, options, {
      select: () => this.selectNode({ key: options.key }),
      selectOther: (exclude) => this.#select(options.key, exclude) ?? this.#lastResort(exclude),
      hasWorking: (exclude) => this.#targets.some((target) => this.#mayWork(target, exclude)),
      isFailure: this.#options.isFailure ?? isNodeFault,
      random: () => nextFloat(this.#prng),
      clock: this.#clock,
    });
  }

  #select(
    key: string | undefined,
    exclude: ReadonlySet<string> | undefined,
  ): PickedNode | undefined {
    const { nodes: source } = this.#options;
    const nodes = typeof source === 'function' ? source() : source.nodes;
    const isOther = nodes !== this.#nodes && this.#replace(nodes);
    if (isOther || this.#calls.hasEjected || this.#isDue()) this.#refresh();
    const hash = this.#isByKey ? this.#hashOf(key) : 0;
    let target = this.#choose(hash, exclude);
    const judge = this.#judge;
    if (judge !== undefined && target !== undefined) {
      // The judge's verdict may have changed since it was last read.
      const isKnown = judge.statusOf(target.node) === target.status;
      if (!isKnown) this.#refresh();
      if (!isKnown) target = this.#choose(hash, exclude);
    }
    return target && this.#calls.begin(target);
  }

  #lastResort(exclude: ReadonlySet<string>): PickedNode | undefined {
    const target = this.#targets.find((each) => each.isEjected && this.#mayWork(each, exclude));
    return target && this.#calls.beginLastResort(target);
  }

  /** True for a node without recent failures that is usable, or would be but for an ejection. */
  #mayWork(
    { failedAtMs, node, rank, status }: BalancerTarget,
    exclude: ReadonlySet<string>,
  ): boolean {
    const isUsable = rank > 0 || (isServing(node, status) && isWell(status));
    return isUsable && !exclude.has(node.id) && this.#clock.now() - failedAtMs >= FAILING_MS;
  }

  #choose(hash: number, exclude: ReadonlySet<string> | undefined): BalancerTarget | undefined {
    const { boundedLoad = 1.25 } = this.#options;
    const share = (boundedLoad * (this.#calls.active + 1)) / this.#totalWeight;
    // Rounding must not allow an extra call when the share is a whole number.
    const most = share * (1 - 1e-9);
    return this.#chooser.choose(hash, most, exclude);
  }

  #hashOf(key: string | undefined): number {
    if (key !== undefined) return hashText(key);
    const { strategy } = this.#options;
    const message = `the strategy ${strategy} needs a 'key' for each call`;
    throw invalidArgument(message);
  }

  #isDue(): boolean {
    return this.#dueMs !== Number.POSITIVE_INFINITY && this.#clock.now() >= this.#dueMs;
  }

  /**
   * Switches to a new list; known nodes keep their counters. Returns false if the list has the same
   * nodes as the previous one.
   */
  #replace(nodes: readonly NodeInfo[]): boolean {
    const before = this.#nodes;
    this.#nodes = nodes;
    if (nodes.length === before?.length && nodes.every((node, at) => node === before[at])) {
      return false;
    }
    const known = new Map(this.#targets.map((target) => [target.node.id, target]));
    const isFirst = known.size === 0;
    const targets = nodes.map((node) => {
      checkArgument(`LoadBalancer: the weight of node '${node.id}'`, node.weight, WEIGHT);
      const old = known.get(node.id);
      const target = old?.node.incarnation === node.incarnation ? old : createTarget(node);
      target.node = node;
      if (isFirst && node.state === 'up') target.upSinceMs = Number.NEGATIVE_INFINITY;
      return target;
    });
    this.#targets = targets.sort((a, b) => (a.node.id < b.node.id ? -1 : 1));
    this.#calls.targets = this.#targets;
    return true;
  }

  /** Recomputes which nodes get calls, and prepares the strategy's tables. */
  #refresh(): void {
    const { panicThreshold = 0.5, slowStartMs = 0, zone } = this.#options;
    const now = this.#clock.now();
    let dueMs = Number.POSITIVE_INFINITY;
    for (const target of this.#targets) {
      const { node } = target;
      target.status = this.#judge?.statusOf(node) ?? 'unknown';
      if (!isWell(target.status)) dueMs = Math.min(dueMs, now + JUDGE_POLL_MS);
      if (target.isEjected && target.ejectedUntilMs <= now) target.isEjected = false;
      if (target.isEjected) dueMs = Math.min(dueMs, target.ejectedUntilMs);
      if (node.state === 'up') target.upSinceMs ??= now;
      const upForMs = now - (target.upSinceMs ?? now);
      target.weight = effectiveWeight(node.weight, upForMs, slowStartMs);
      if (upForMs < slowStartMs) dueMs = Math.min(dueMs, now + slowStartMs / STEPS);
    }
    this.#dueMs = dueMs;
    this.#calls.hasEjected = false;
    rankTargets(this.#targets, { panicThreshold, zone });
    this.#totalWeight = this.#targets.reduce((sum, { rank, weight }) => {
      return rank === 2 ? sum + weight : sum;
    }, 0);
    this.#chooser.prepare(this.#targets);
  }

  #noNodes(): CoxswainError {
    const [first] = this.#targets;
    const up = this.#targets.filter(({ node }) => node.state === 'up').length;
    const usable = this.#targets.filter(({ rank }) => rank > 0).length;
    const name = first === undefined ? 'the service' : `'${first.node.service}'`;
    const counts = `${this.#targets.length} listed, ${up} up, ${usable} usable`;
    const message = `no node of ${name} can take the call: ${counts}`;
    return new CoxswainError('ERR_NO_NODES', message, { outcome: 'not-applied', retryable: true });
  }
}

/** Validates the options. It runs for every selection, so the common case comes first. */
function checkSelect(options: SelectOptions): void {
  let isUsual = isObject(options) && (options.key === undefined || typeof options.key === 'string');
  for (const name in options) if (name !== 'key') isUsual = false;
  if (!isUsual) checkOptions('selectNode', options, SELECT_OPTIONS);
}
