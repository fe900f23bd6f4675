// The options of a LoadBalancer, and their checks.
import type { Clock } from '../../contracts/index.ts';
import {
  checkOptions,
  FUNCTION,
  isObject,
  oneOf,
  type Rule,
  type Rules,
  TEXT,
  TIMER_CLOCK,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import type { Judge, NodeInfo } from '../registry/node-info.ts';
import type { Strategy } from './strategies/choosers.ts';

/**
 * Where a balancer reads its nodes: the view of a service, or a function. The list must be a new
 * one when a node has changed. A function should return the same list until then.
 */
export type NodeSource = { readonly nodes: readonly NodeInfo[] } | (() => readonly NodeInfo[]);

/** When a node that fails calls is taken out, whatever its probes say. */
export interface EjectionOptions {
  /** So many calls in a row must fail. Default 5. */
  readonly failures?: number | undefined;
  /**
   * How long the node gets no calls, in ms. It gets longer with each ejection, up to ten times
   * this. Default 30 000.
   */
  readonly forMs?: number | undefined;
  /**
   * The share of all nodes that may be ejected at the same time. With 0 none is. Otherwise one may
   * be, unless it is the only one. Default 0.5.
   */
  readonly atMost?: number | undefined;
}

export interface LoadBalancerOptions {
  /** The nodes to choose from. */
  readonly nodes: NodeSource;
  /** How to choose. Default: `leastConn`. */
  readonly strategy?: Strategy | undefined;
  /** Nodes that it finds `suspect`, `failed` or `shuttingDown` get no calls. Default: no judge. */
  readonly judge?: Judge | undefined;
  /**
   * If a smaller share of the nodes that are `up` is usable, all of them get calls, whatever is
   * known about them. With 0 that never happens. Default 0.5.
   */
  readonly panicThreshold?: number | undefined;
  /**
   * How long the weight of a node rises after it has started, in ms. Nodes that are `up` when the
   * balancer begins have their whole weight. Default 0.
   */
  readonly slowStartMs?: number | undefined;
  /**
   * Nodes in this zone are preferred, as long as at least `panicThreshold` of them is usable.
   * Default: no zone is.
   */
  readonly zone?: string | undefined;
  /**
   * With `consistentHash` and `rendezvous`, no node gets more than so many times its share of the
   * calls under way, rounded up. Other calls with its keys go to the next node. `Infinity`: a key
   * always stays with its node. Default 1.25.
   */
  readonly boundedLoad?: number | undefined;
  readonly ejection?: EjectionOptions | undefined;
  /**
   * Whether an error from a call of `run` speaks against the node. Default: every error does,
   * unless it says that the call itself was wrong: `not-applied` and not `retryable`.
   */
  readonly isFailure?: ((error: unknown) => boolean) | undefined;
  /** Makes random choices repeatable. Default: a random number. */
  readonly seed?: number | undefined;
  /** Default: the system's. */
  readonly clock?: Clock | undefined;
}

function numberFrom(least: number, most: number): Rule {
  const isIn = (value: unknown) => (value as number) >= least && (value as number) <= most;
  return {
    accepted: most === Number.POSITIVE_INFINITY ? `at least ${least}` : `from ${least} to ${most}`,
    accepts: (value) => typeof value === 'number' && isIn(value),
  };
}

const SOURCE: Rule = {
  accepted: 'the view of a service, or a function that returns a list of nodes',
  accepts: (value) =>
    typeof value === 'function' || (isObject(value) && Array.isArray(Reflect.get(value, 'nodes'))),
};

const OPTIONS: Rules = {
  nodes: SOURCE,
  strategy: oneOf('leastConn', 'roundRobin', 'weightedRoundRobin', 'consistentHash', 'rendezvous'),
  judge: withMethods('statusOf', 'on'),
  panicThreshold: numberFrom(0, 1),
  slowStartMs: wholeNumber(0),
  zone: TEXT,
  boundedLoad: numberFrom(1, Number.POSITIVE_INFINITY),
  ejection: { accepted: 'an object', accepts: isObject },
  isFailure: FUNCTION,
  seed: wholeNumber(0),
  clock: TIMER_CLOCK,
};

const EJECTION: Rules = {
  failures: wholeNumber(1),
  forMs: wholeNumber(1),
  atMost: numberFrom(0, 1),
};

export const SELECT_OPTIONS: Rules = {
  key: TEXT,
  exclude: { accepted: 'a set of ids', accepts: (value) => value instanceof Set },
};

/** The weight of a node in a list that somebody else has made. */
export const WEIGHT: Rule = {
  accepted: 'a number from 1 to 1000',
  accepts: numberFrom(1, 1000).accepts,
};

/** Throws ERR_INVALID_OPTION. */
export function checkBalancer(options: LoadBalancerOptions): void {
  checkOptions('LoadBalancer', options, OPTIONS);
  if (options.nodes === undefined) checkOptions('LoadBalancer', { nodes: null }, OPTIONS);
  checkOptions('LoadBalancer: ejection', options.ejection ?? {}, EJECTION);
}
