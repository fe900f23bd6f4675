// The messages between the bench and the processes of a cluster. Each is a line of JSON, so a
// process can be written in any language.

/** Each client sends its next command as soon as it has the answer to the previous one. */
export interface ProcessLoad {
  readonly clients: number;
  /** The time before the measurement begins. */
  readonly settleMs: number;
  readonly windowMs: number;
}

export interface ProcessResult {
  /** The rate of answers within the measured time. */
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** All answers, including those before and after the measured time. */
  readonly answered: number;
  /** The snapshots that this member took meanwhile, if it counts them. */
  readonly snapshots?: number;
  /** The CPU time of one answer, if the process measures it. */
  readonly cpuMs?: number;
}

export interface Readiness {
  /** The port to which others can send commands. */
  readonly port?: number;
  /** Only given in clusters whose followers take loads too. */
  readonly isLeader?: boolean;
  /** The names of the cases, if the process measures one case for each load. */
  readonly cases?: readonly string[];
}

export type ProcessMessage =
  /** The process now takes loads. */
  | (Readiness & { readonly type: 'ready' })
  | { readonly type: 'measured'; readonly result: ProcessResult };
