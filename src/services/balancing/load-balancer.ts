// Chooses a node of a service for each call. Everything that can be prepared is prepared when a
// node has changed, so a choice costs the same for three nodes and for thousands.
import { randomInt } from 'node:crypto';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { systemClock } from '../../host/index.ts';
import { checkArgument, checkOptions, FUNCTION, isObject } from '../../lib/check-arguments.ts';
import { createPrng, nextFloat, type Prng } from '../../lib/prng.ts';
import { isServing, isWell } from '../registry/fitness.ts';
import type { Judge, NodeInfo } from '../registry/node-info.ts';
import { isNodeFault } from './call-errors.ts';
import { Calls, type Pick } from './calls.ts';
import { checkBalancer, type LoadBalancerOptions, SELECT_OPTIONS, WEIGHT } from './options.ts';
import { rankTargets, weightInForce } from './rank-targets.ts';
import { CALL_OPTIONS, type CallOptions, type NodeCall, runCall } from './run-call.ts';
import { type Chooser, createChooser } from './strategies/choosers.ts';
import { hashText } from './strategies/hash-text.ts';
import { createTarget, type Target } from './target.ts';

export interface SelectOptions {
  /** Calls with the same key go to the same node. Only strategies that hash need it. */
  readonly key?: string | undefined;
  /** The ids of nodes that must not get the call, because they have failed it. */
  readonly exclude?: ReadonlySet<string> | undefined;
}

const NO_OPTIONS: SelectOptions = {};
/** How soon a node can be used again after a judge has changed its mind. */
const ASK_AGAIN_MS = 1000;
/** For so long after a failed call, a node is expected to fail the next one, too. */
const FAILING_MS = 1000;
/** A slow start rises in so many steps. */
const STEPS = 20;

/**
 * Spreads calls over the nodes of a service. Nodes that are draining get none, nor do those that a
 * judge or their own calls have found to fail, as long as enough others are left.
 */
export class LoadBalancer {
  readonly #options: LoadBalancerOptions;
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #calls: Calls;
  readonly #chooser: Chooser;
  readonly #judge: Judge | undefined;
  readonly #isByKey: boolean;
  /** The list that the targets were made from. */
  #nodes: readonly NodeInfo[] | undefined;
  /** Sorted by id, so that all clients agree where two nodes are equal. */
  #targets: readonly Target[] = [];
  #totalWeight = 0;
  /** When time alone changes something: an ejection ends, or a slow start goes on. */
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
    this.#calls = new Calls({ atMost, failures, forMs }, clock);
    this.#chooser = createChooser(strategy, this.#prng);
    this.#isByKey = strategy === 'consistentHash' || strategy === 'rendezvous';
  }

  /**
   * Chooses a node for one call. Call `done` on the result when the call has ended, or it counts as
   * under way for ever. `run` does so by itself.
   *
   * Throws ERR_NO_NODES if no node can take the call.
   */
  selectNode(options: SelectOptions = NO_OPTIONS): Pick {
    if (options !== NO_OPTIONS) checkSelect(options);
    const pick = this.#select(options.key, options.exclude);
    if (pick === undefined) throw this.#noNodes();
    return pick;
  }

  /**
   * Makes a call to a node, and to another one if it fails and may be made again. By default, that
   * is after errors that say that nothing was done. For a call that can be made twice without harm,
   * pass `retry: { retryIf: () => true }`.
   *
   * Rejects with the error of the call; with ERR_NO_NODES if no node can take it; with ERR_TIMEOUT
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

  #select(key: string | undefined, exclude: ReadonlySet<string> | undefined): Pick | undefined {
    const { nodes: source } = this.#options;
    const nodes = typeof source === 'function' ? source() : source.nodes;
    const isOther = nodes !== this.#nodes && this.#replace(nodes);
    if (isOther || this.#calls.hasEjected || this.#isDue()) this.#refresh();
    const hash = this.#isByKey ? this.#hashOf(key) : 0;
    let target = this.#choose(hash, exclude);
    const judge = this.#judge;
    if (judge !== undefined && target !== undefined) {
      // The judge may have changed its mind since it was asked.
      const isKnown = judge.statusOf(target.node) === target.status;
      if (!isKnown) this.#refresh();
      if (!isKnown) target = this.#choose(hash, exclude);
    }
    return target && this.#calls.begin(target);
  }

  #lastResort(exclude: ReadonlySet<string>): Pick | undefined {
    const target = this.#targets.find((each) => each.isEjected && this.#mayWork(each, exclude));
    return target && this.#calls.beginLastResort(target);
  }

  /** True for a node that has not failed lately, and that only an ejection may keep from calls. */
  #mayWork({ failedAtMs, node, rank, status }: Target, exclude: ReadonlySet<string>): boolean {
    const isUsable = rank > 0 || (isServing(node, status) && isWell(status));
    return isUsable && !exclude.has(node.id) && this.#clock.now() - failedAtMs >= FAILING_MS;
  }

  #choose(hash: number, exclude: ReadonlySet<string> | undefined): Target | undefined {
    const { boundedLoad = 1.25 } = this.#options;
    const share = (boundedLoad * (this.#calls.active + 1)) / this.#totalWeight;
    // Rounding must not allow one call more where the share is a whole number.
    const most = share * (1 - 1e-9);
    return this.#chooser.choose(hash, most, exclude);
  }

  #hashOf(key: string | undefined): number {
    if (key !== undefined) return hashText(key);
    const { strategy } = this.#options;
    const message = `the strategy ${strategy} needs a 'key' for each call`;
    throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
  }

  #isDue(): boolean {
    return this.#dueMs !== Number.POSITIVE_INFINITY && this.#clock.now() >= this.#dueMs;
  }

  /**
   * Takes another list, in which known nodes keep their counts. Returns false if it has the same
   * nodes as the one before.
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

  /** Decides anew which nodes get calls, and prepares the choice between them. */
  #refresh(): void {
    const { panicThreshold = 0.5, slowStartMs = 0, zone } = this.#options;
    const now = this.#clock.now();
    let dueMs = Number.POSITIVE_INFINITY;
    for (const target of this.#targets) {
      const { node } = target;
      target.status = this.#judge?.statusOf(node) ?? 'unknown';
      if (!isWell(target.status)) dueMs = Math.min(dueMs, now + ASK_AGAIN_MS);
      if (target.isEjected && target.ejectedUntilMs <= now) target.isEjected = false;
      if (target.isEjected) dueMs = Math.min(dueMs, target.ejectedUntilMs);
      if (node.state === 'up') target.upSinceMs ??= now;
      const upForMs = now - (target.upSinceMs ?? now);
      target.weight = weightInForce(node.weight, upForMs, slowStartMs);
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

/** Refuses wrong options. It is part of every choice, so the usual case comes first. */
function checkSelect(options: SelectOptions): void {
  let isUsual = isObject(options) && (options.key === undefined || typeof options.key === 'string');
  for (const name in options) if (name !== 'key') isUsual = false;
  if (!isUsual) checkOptions('selectNode', options, SELECT_OPTIONS);
}
