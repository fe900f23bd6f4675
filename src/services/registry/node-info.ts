// An instance of a service: the state that it reports, and the health status that an observer
// assigns to it. They are separate, so that neither side overwrites the other.

/** A running instance of a service, as its registration describes it. */
export interface NodeInfo {
  readonly service: string;
  readonly id: string;
  /** Where it can be reached, in whatever form its clients understand. */
  readonly address: string;
  /**
   * The revision at which this process registered. It is higher for a later process with this id.
   */
  readonly incarnation: number;
  /**
   * When this incarnation registered, in ms since 1970 by its own clock. It is absent for a process
   * that runs an earlier release.
   */
  readonly registeredAt?: number;
  /** What the node reports, or `draining` during an operator's drain. Only `up` gets new calls. */
  readonly state: 'starting' | 'up' | 'draining';
  /** Its share of the calls, from 1 to 1000. Most nodes have 100. An operator may override it. */
  readonly weight: number;
  readonly zone?: string;
  readonly version?: string;
  readonly role?: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/**
 * The health of a node, as an observer sees it. It is never written to the registry.
 *
 * - `unknown`: there are not enough results yet.
 * - `healthy`: the node works.
 * - `degraded`: the node works, but reports a problem, is slow, or fails now and then.
 * - `suspect`: the node has been silent for longer than usual.
 * - `failed`: the node does not work.
 * - `shuttingDown`: the node reports that it is draining, whatever probes say.
 */
export type HealthStatus =
  'unknown' | 'healthy' | 'degraded' | 'suspect' | 'failed' | 'shuttingDown';

/** A change in the health status of a node. */
export interface StatusChange {
  readonly node: string;
  readonly from: HealthStatus;
  readonly to: HealthStatus;
}

/** A source of health statuses, such as a `HealthChecker` or a `PhiAccrualDetector`. */
export interface Judge {
  /** Returns the current health status of a node. */
  statusOf(node: NodeInfo): HealthStatus;
  /** Subscribes to status changes. */
  on(event: 'status', listener: (change: StatusChange) => void): unknown;
}
