// The options of LoadBalancer and their validation.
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
 * The source of a balancer's nodes: a `ServiceView`, or a function. It must return a new list when
 * a node has changed, and should return the same list until then.
 */
export type NodeSource = { readonly nodes: readonly NodeInfo[] } | (() => readonly NodeInfo[]);

/** Outlier detection: when a node that fails calls is ejected, regardless of its health probes. */
export interface EjectionOptions {
  /** The number of consecutive failed calls that eject a node. Default 5. */
  readonly failures?: number | undefined;
  /**
   * How long an ejected node gets no calls, in ms. The time grows with each repeated ejection, up
   * to ten times this value. Default 30 000.
   */
  readonly forMs?: number | undefined;
  /**
   * The fraction of nodes that may be ejected at once. 0 disables ejection. With any other value,
   * at least one node may be ejected, unless it is the only one. Default 0.5.
   */
  readonly atMost?: number | undefined;
}

/** The options of `LoadBalancer`. */
export interface LoadBalancerOptions {
  /** The nodes to choose from. */
  readonly nodes: NodeSource;
  /** The balancing strategy. Default: `leastConn`. */
  readonly strategy?: Strategy | undefined;
  /** Nodes that it reports as `suspect`, `failed` or `shuttingDown` get no calls. Default: none. */
  readonly judge?: Judge | undefined;
  /**
   * If less than this fraction of the `up` nodes is usable, all of them get calls, regardless of
   * their health. 0 disables this. Default 0.5.
   */
  readonly panicThreshold?: number | undefined;
  /**
   * How long the weight of a new node ramps up, in ms. Nodes that are already `up` when the
   * balancer starts have their full weight. Default 0.
   */
  readonly slowStartMs?: number | undefined;
  /**
   * Nodes in this zone are preferred, as long as at least the fraction `panicThreshold` of them is
   * usable. Default: no preference.
   */
  readonly zone?: string | undefined;
  /**
   * With `consistentHash` and `rendezvous`, no node gets more than this multiple of its share of
   * the calls in flight, rounded up. Further calls with its keys go to the next node. With
   * `Infinity`, a key always stays with its node. Default 1.25.
   */
  readonly boundedLoad?: number | undefined;
  readonly ejection?: EjectionOptions | undefined;
  /**
   * Decides whether an error in `run` counts against the node. By default every error does, unless
   * it says that the call itself was invalid: `not-applied` and not `retryable`.
   */
  readonly isFailure?: ((error: unknown) => boolean) | undefined;
  /** Makes random choices repeatable. Default: a random number. */
  readonly seed?: number | undefined;
  /** Default: the system clock. */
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

/** Validates the weight of a node in a list that the host has built. */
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
