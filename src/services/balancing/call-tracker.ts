// Counts calls in flight, and does outlier detection: a node that fails several calls in a row is
// ejected, even if its health probes succeed.
import type { Clock } from '../../contracts/index.ts';
import { checkArgument, oneOf } from '../../lib/check-arguments.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import type { BalancerTarget } from './target.ts';

/**
 * The outcome of a call. `failed` counts against the node, and includes timeouts. `ignored` does
 * not count: the caller cancelled the call, or the call was invalid.
 */
export type CallOutcome = 'ok' | 'failed' | 'ignored';

/** A node that was selected for one call. */
export interface PickedNode {
  readonly node: NodeInfo;
  /**
   * Reports the outcome of the call. Always call it: until then, the call counts as in flight. Only
   * the first report counts.
   */
  done(outcome: CallOutcome): void;
}

export interface EjectionRules {
  readonly failures: number;
  readonly forMs: number;
  readonly atMost: number;
}

const OUTCOME = oneOf('ok', 'failed', 'ignored');
/** The longest ejection, as a multiple of the first one. */
const MAX_EJECTION_FACTOR = 10;

export class CallTracker {
  readonly #rules: EjectionRules;
  readonly #clock: Clock;
  /** All nodes, as the balancer knows them. */
  targets: readonly BalancerTarget[] = [];
  /** The number of calls in flight. */
  active = 0;
  /** Set when a node is ejected or restored early. The balancer resets it. */
  hasEjected = false;

  constructor(rules: EjectionRules, clock: Clock) {
    this.#rules = rules;
    this.#clock = clock;
  }

  begin(target: BalancerTarget): PickedNode {
    target.active++;
    this.active++;
    return new TrackedCall(this, target);
  }

  /**
   * Starts a call to an ejected node, after all other nodes have failed it. Success ends the
   * ejection: in a rolling restart, the ejected node is back by the time the next one stops.
   */
  beginLastResort(target: BalancerTarget): PickedNode {
    const pick = this.begin(target);
    const done = (outcome: CallOutcome) => {
      pick.done(outcome);
      if (outcome !== 'ok' || !target.isEjected) return;
      target.ejectedUntilMs = this.#clock.now();
      this.hasEjected = true;
    };
    return { node: pick.node, done };
  }

  /** `ejections` is how often the node had been ejected when the call began. */
  end(target: BalancerTarget, ejections: number, outcome: CallOutcome): void {
    target.active--;
    this.active--;
    if (outcome === 'ok') target.failedAtMs = Number.NEGATIVE_INFINITY;
    if (outcome === 'failed') target.failedAtMs = this.#clock.now();
    // Calls that started before an ejection may still fail. They add no information.
    if (outcome === 'ignored' || target.isEjected || ejections !== target.ejections) return;
    target.failures = outcome === 'ok' ? 0 : target.failures + 1;
    if (target.failures < this.#rules.failures) return;
    if (mayEject(this.targets, this.#rules.atMost)) this.#eject(target);
  }

  #eject(target: BalancerTarget): void {
    const now = this.#clock.now();
    const { forMs } = this.#rules;
    // The ejection time resets once a node has worked for longer than it was ejected.
    const isRepeated = now - target.ejectedUntilMs <= target.ejectedForMs;
    const beforeMs = isRepeated ? target.ejectedForMs : 0;
    target.ejectedForMs = Math.min(beforeMs + forMs, MAX_EJECTION_FACTOR * forMs);
    target.ejectedUntilMs = now + target.ejectedForMs;
    target.isEjected = true;
    target.ejections++;
    target.failures = 0;
    this.hasEjected = true;
  }
}

/**
 * The limit counts only ejections, so it never keeps a node that the judge reports as failed. One
 * of two nodes may always be ejected, but never the last one.
 */
function mayEject(targets: readonly BalancerTarget[], atMost: number): boolean {
  const up = targets.filter(({ node }) => node.state === 'up');
  const most = atMost === 0 ? 0 : Math.max(1, Math.floor(up.length * atMost));
  return up.filter(({ isEjected }) => isEjected).length < Math.min(most, up.length - 1);
}

class TrackedCall implements PickedNode {
  readonly node: NodeInfo;
  readonly #calls: CallTracker;
  readonly #ejections: number;
  #target: BalancerTarget | undefined;

  constructor(calls: CallTracker, target: BalancerTarget) {
    this.node = target.node;
    this.#calls = calls;
    this.#ejections = target.ejections;
    this.#target = target;
  }

  done(outcome: CallOutcome): void {
    if (outcome !== 'ok') checkArgument('done: outcome', outcome, OUTCOME);
    const target = this.#target;
    this.#target = undefined;
    if (target !== undefined) this.#calls.end(target, this.#ejections, outcome);
  }
}
