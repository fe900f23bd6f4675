// What a run has observed, as plain data. The checks in `checks` read nothing else. All times are
// the true simulated time in ms, whatever a host's clock shows.
import type { BillingHistory } from './application/bills.ts';
import type { ShopContents } from './application/shop.ts';
import type { Fault, Kind, Plan, PlannedEvent } from './plans/plan.ts';

export interface Failure {
  readonly code: string;
  readonly message: string;
}

interface Moment {
  readonly host: string;
  readonly atMs: number;
}

export interface MemberSample {
  readonly id: string;
  readonly faults: readonly Fault[];
  /** Why the member fails `/ready`. Undefined if it is ready. */
  readonly obstacle: string | undefined;
  /** The member has started with damaged data or none, or will, and has not caught up since. */
  readonly hasLostData: boolean;
  /** An operator is adding or removing the member. */
  readonly isChanging: boolean;
  /** How far the wall clock is ahead. */
  readonly offsetMs: number;
  /** The highest version with which the member has ever started. */
  readonly version: number;
}

/** The cluster at one moment. */
export interface Sample {
  readonly atMs: number;
  readonly members: readonly MemberSample[];
  /** The members and workers that run, have no fault, and are not blocked or closing. */
  readonly well: readonly string[];
  readonly leader: string | undefined;
  readonly term: number | undefined;
  /** The highest version of any defined machine that is active on the leader, or 0. */
  readonly activeVersion: number;
  /** The shop is paused for a migration. */
  readonly isPaused: boolean;
  /** The application makes no calls. */
  readonly isIdle: boolean;
}

export interface Call {
  readonly kind: 'write' | 'read' | 'order';
  /** The key or the order. */
  readonly id: string;
  readonly host: string;
  readonly startMs: number;
  endMs: number;
  /** `absent`: a read has not found its key. */
  outcome: 'confirmed' | 'refused' | 'unknown' | 'absent';
}

/** A call that adds 1 to the count of a machine. */
export interface Addition {
  readonly machine: 'tally' | 'counter';
  /** The new count, and how many additions to that machine had been called by then. */
  answer?: { readonly count: number; readonly calls: number };
}

/** A time in which user code believes that it runs alone. */
export interface Turn {
  readonly kind: 'lock' | 'own-lock' | 'job' | 'handler';
  /** The lock, the job or the message. */
  readonly id: string;
  readonly host: string;
  readonly startMs: number;
  readonly token?: number;
  /** For a job: how far its planned time was ahead of the true time. */
  readonly earlyMs?: number;
  endMs: number;
  end: 'returned' | 'threw' | 'aborted' | 'died' | undefined;
}

/** An attempt at a job that returns a write: a run of a recurring job, or the work of `once`. */
export interface JobAttempt extends Pick<Turn, 'end' | 'endMs' | 'host' | 'startMs'> {
  /** The key that the job writes. */
  readonly id: string;
  /** For a recurring job: when the next run is due. */
  readonly nextMs?: number;
  /** Its process had begun to close. */
  isInterrupted: boolean;
}

/** A look at a key with a time to live, just after another write was confirmed. */
export interface ExpiryLook {
  readonly id: string;
  readonly ttlMs: number;
  readonly set: Span;
  readonly read: Span;
  readonly exists: boolean;
}

/** The rollback of a namespace whose permanent key was overridden for `ttlMs`. */
export interface Undo extends Span {
  readonly id: string;
  readonly ttlMs: number;
  readonly outcome: 'restored' | 'temporary' | 'lost' | 'compacted';
}

export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

export interface Block extends Span {
  readonly host: string;
  readonly cause: 'freeze' | 'migration' | 'steps';
  endMs: number;
}

/** The start of a process. */
export interface Start extends Moment {
  /** How far the present faults have set the wall clock ahead. */
  readonly clockErrorMs: number;
  /** The clock was set while no process ran on the host. */
  readonly hasMissedStep: boolean;
}

/** A process that has stopped by itself, or has failed to start. */
export interface Stop extends Moment, Failure {
  readonly outcome?: string | undefined;
  readonly faults: readonly Fault[];
  readonly isDamaged: boolean;
}

export interface Purge extends Span {
  readonly secret: string;
  /** The members' files that still had the secret when the purge had finished. */
  readonly files: readonly string[];
  readonly backupsUntilMs: number | undefined;
  /** The files in the backup store that still had the secret after that date. */
  overdueBackups: readonly string[];
}

export interface State {
  readonly keys: readonly string[];
  /** The keys with more than one version, although each key is written by one call. */
  readonly rewritten: readonly string[];
  readonly shop: ShopContents;
}

export interface Restore {
  readonly source: 'backups' | 'damaged backups' | 'index' | 'time';
  /** For a restore to an index or a time: how many orders come before that target. */
  readonly orderCount?: number;
  readonly result: State | Failure;
  /** The `context.index` of the first order in the restored cluster. */
  readonly nextIndex?: number | undefined;
}

export interface Salvage {
  readonly atMs: number;
  readonly hasSoundMajority: boolean;
  readonly result: State | Failure;
}

/** An order as `machineHistory` lists it. */
export interface ArchivedOrder {
  readonly id: string;
  readonly index: number;
  readonly atMs: number;
  /** The shop's count of orders before and after this order. */
  readonly counts: readonly unknown[];
}

/** What a history from this entry on, and the preview of a restore up to this entry, have said. */
export interface ArchivedPoint {
  readonly index: number;
  readonly laterOrders: readonly ArchivedOrder[] | Failure;
  readonly firstLeftOut: number | undefined | Failure;
}

/** What an operator has seen in a release that is held, or that adds or drops a machine. */
export type RollbackStep =
  | { readonly type: 'held'; readonly before: number; readonly active: number }
  /** `visits` is the result of the call, if it has one. */
  | ({ readonly type: 'visit'; readonly visits: number | undefined } & Span)
  /** In this time no member had the machine's code, or the machine was removed. */
  | ({ readonly type: 'absent' | 'removed' } & Span)
  | { readonly type: 'removal'; readonly wasAllowed: boolean; readonly isDone: boolean }
  | { readonly type: 'stuck'; readonly what: string };

export class History {
  readonly plan: Plan;
  readonly samples: Sample[] = [];
  /** The events that have begun, once for each host that they hit. */
  readonly events: (Moment & Pick<PlannedEvent, 'kind' | 'variant'>)[] = [];
  /** When a fault has begun or ended, or a process has ended. */
  readonly disturbances: number[] = [];
  /** When a member has become the leader. Samples would miss a leader that lasts a moment. */
  readonly elections: Moment[] = [];
  /** The start and the end of a quiet time, after leadership has had the time to return. */
  rest: readonly [Sample, Sample] | undefined;
  readonly starts: Start[] = [];
  /** From the copy of all disks until their return to that copy. */
  readonly rollbacks: Span[] = [];
  /** When a power cut has damaged the last write of a member. */
  readonly tornWrites: number[] = [];
  /** The documented limits for which this run has waited longer, or has left out a fault. */
  readonly excuses: Set<string> = new Set();
  readonly calls: Call[] = [];
  readonly additions: Addition[] = [];
  readonly billing: BillingHistory = { answers: [], wrongIds: [] };
  readonly turns: Turn[] = [];
  readonly jobAttempts: JobAttempt[] = [];
  /** The calls of `once` that have resolved. */
  readonly doneJobs: (Span & { readonly id: string })[] = [];
  /** At the end: how often the key of each job was written. */
  jobWrites: ReadonlyMap<string, number> | undefined;
  /** When that reading began. It need not show a job that was done later. */
  jobWritesReadMs: number = NEVER;
  readonly expiries: ExpiryLook[] = [];
  readonly undos: Undo[] = [];
  readonly blocks: Block[] = [];
  readonly stops: Stop[] = [];
  readonly closes: (Moment & { readonly tookMs: number })[] = [];
  readonly warnings: (Moment & { readonly message: string })[] = [];
  /** For each process: the counts that its live query has yielded. */
  readonly watches: { readonly host: string; readonly counts: number[]; failure?: Failure }[] = [];
  readonly purges: Purge[] = [];
  /** What `verify` has found on a damaged disk after two passes of scrubbing. */
  readonly scrubs: { readonly damage: string; readonly problems: readonly string[] }[] = [];
  readonly restores: Restore[] = [];
  readonly salvages: Salvage[] = [];
  /** Errors that nothing has handled. */
  readonly errors: Failure[] = [];
  archivedOrders: readonly ArchivedOrder[] | Failure | undefined;
  archivedPoint: ArchivedPoint | undefined;
  /** From the end of the last fault until the cluster had recovered, or had had the time to. */
  calm: (Span & { readonly last: Sample; readonly voters: readonly string[] }) | undefined;
  /** What each process has read at the end, and the version that all of them have. */
  final: { readonly states: ReadonlyMap<string, State>; readonly version: number } | undefined;
  /** The active version of the second machine at the end. */
  finalTallyVersion: number | undefined;
  readonly rollbackSteps: RollbackStep[] = [];
  /** The end of a run with sick members. */
  sickUntilMs: number | undefined;

  constructor(plan: Plan) {
    this.plan = plan;
  }

  get finalState(): State | undefined {
    return this.final?.states.values().next().value;
  }

  hasEvent(...kinds: readonly Kind[]): boolean {
    return this.events.some(({ kind }) => kinds.includes(kind));
  }

  confirmed(kind: Call['kind']): readonly Call[] {
    return this.calls.filter((call) => call.kind === kind && call.outcome === 'confirmed');
  }

  samplesIn(startMs: number, endMs: number): readonly Sample[] {
    return this.samples.filter(({ atMs }) => atMs >= startMs && atMs <= endMs);
  }
}

/** The end of whatever has not ended yet. */
export const NEVER = Number.POSITIVE_INFINITY;

export function failureOf(error: unknown): Failure {
  const { code, message, name, stack } = Object(error) as Partial<NodeJS.ErrnoException>;
  return { code: code ?? name ?? 'thrown', message: (code ? message : stack) ?? String(error) };
}
