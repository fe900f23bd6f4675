// Counts the calls under way and how they end, and ejects nodes that fail several calls in a row.
// Probes may find such a node healthy.
import type { Clock } from '../../contracts/index.ts';
import { checkArgument, oneOf } from '../../lib/check-arguments.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import type { Target } from './target.ts';

/**
 * How a call ended. `failed` speaks against the node. `ignored` says nothing about it: the caller
 * lost interest, or was wrong. A call that ran out of time has `failed`.
 */
export type CallOutcome = 'ok' | 'failed' | 'ignored';

/** A node that was selected for one call. */
export interface Pick {
  readonly node: NodeInfo;
  /**
   * Tells how the call ended. Until then the call counts as under way, so never forget it. Later
   * calls of `done` do nothing.
   */
  done(outcome: CallOutcome): void;
}

export interface EjectionRules {
  readonly failures: number;
  readonly forMs: number;
  readonly atMost: number;
}

const OUTCOME = oneOf('ok', 'failed', 'ignored');
/** An ejection lasts at most this many times as long as the first one. */
const LONGEST = 10;

export class Calls {
  readonly #rules: EjectionRules;
  readonly #clock: Clock;
  /** All nodes, as the balancer knows them. */
  targets: readonly Target[] = [];
  /** The calls under way. */
  active = 0;
  /** True once a node was ejected, or taken back early, until the balancer has noted it. */
  hasEjected = false;

  constructor(rules: EjectionRules, clock: Clock) {
    this.#rules = rules;
    this.#clock = clock;
  }

  begin(target: Target): Pick {
    target.active++;
    this.active++;
    return new Call(this, target);
  }

  /**
   * A call to an ejected node, after all others have failed it. If it succeeds, the ejection ends:
   * in a rolling restart, the node that was down is back when the next one goes.
   */
  beginLastResort(target: Target): Pick {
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
  end(target: Target, ejections: number, outcome: CallOutcome): void {
    target.active--;
    this.active--;
    if (outcome === 'ok') target.failedAtMs = Number.NEGATIVE_INFINITY;
    if (outcome === 'failed') target.failedAtMs = this.#clock.now();
    // After an ejection, calls from before it can still fail. They say nothing new.
    if (outcome === 'ignored' || target.isEjected || ejections !== target.ejections) return;
    target.failures = outcome === 'ok' ? 0 : target.failures + 1;
    if (target.failures < this.#rules.failures) return;
    if (mayEject(this.targets, this.#rules.atMost)) this.#eject(target);
  }

  #eject(target: Target): void {
    const now = this.#clock.now();
    const { forMs } = this.#rules;
    // A node that has worked for longer than it was out begins anew.
    const isRepeated = now - target.ejectedUntilMs <= target.ejectedForMs;
    const beforeMs = isRepeated ? target.ejectedForMs : 0;
    target.ejectedForMs = Math.min(beforeMs + forMs, LONGEST * forMs);
    target.ejectedUntilMs = now + target.ejectedForMs;
    target.isEjected = true;
    target.ejections++;
    target.failures = 0;
    this.hasEjected = true;
  }
}

/**
 * The limit counts ejections only, so it never keeps a node that a judge has found to fail. One of
 * two nodes may always be ejected, and never the last one.
 */
function mayEject(targets: readonly Target[], atMost: number): boolean {
  const up = targets.filter(({ node }) => node.state === 'up');
  const most = atMost === 0 ? 0 : Math.max(1, Math.floor(up.length * atMost));
  return up.filter(({ isEjected }) => isEjected).length < Math.min(most, up.length - 1);
}

class Call implements Pick {
  readonly node: NodeInfo;
  readonly #calls: Calls;
  readonly #ejections: number;
  #target: Target | undefined;

  constructor(calls: Calls, target: Target) {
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
