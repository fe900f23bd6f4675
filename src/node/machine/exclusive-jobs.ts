// Jobs that need the state machine for themselves: taking a snapshot, or restoring one.
import type { AppliedAt } from './applied-point.ts';

export interface ExclusiveJob<T> {
  /**
   * True for a job that reads the state. A state machine that has kept its state over a restart may
   * be ahead of the log, so such a job waits until the log has caught up with it.
   */
  readonly inStep: boolean;
  /** Nothing else begins before this returns, or before its promise settles. */
  readonly run: (at: AppliedAt) => T | PromiseLike<T>;
  /** Called before anything else begins. */
  readonly done: (value: T) => void;
  /** Called with the error of `run` or `done`, or with ERR_CLOSED if the job never ran. */
  readonly failed: (cause: unknown) => void;
}

type AnyJob = ExclusiveJob<unknown>;

export class JobQueue {
  #asked: AnyJob[] = [];
  /** Jobs of the current round: they were asked for before its first job began. */
  #round: AnyJob[] = [];
  /** True while no entry, or no query, has had a turn since the last job. */
  owesEntries = false;
  owesQueries = false;

  /** Number of jobs that wait. */
  get length(): number {
    return this.#asked.length + this.#round.length;
  }

  push<T>(job: ExclusiveJob<T>): void {
    this.#asked.push(job as AnyJob);
  }

  hasReady(inStep: boolean): boolean {
    return this.#round.length > 0 || (this.#asked.length > 0 && this.#asked.some(isReady(inStep)));
  }

  /** Begins a round with all jobs that are ready, unless entries or queries are to go first. */
  beginRound(inStep: boolean, entriesWait: boolean, queriesWait: boolean): void {
    if (this.#round.length > 0) return;
    if ((this.owesEntries && entriesWait) || (this.owesQueries && queriesWait)) return;
    const ready = isReady(inStep);
    this.#round = this.#asked.filter(ready);
    this.#asked = this.#asked.filter((job) => !ready(job));
  }

  next(): AnyJob | undefined {
    const job = this.#round.shift();
    if (job === undefined) return undefined;
    this.owesEntries = true;
    this.owesQueries = true;
    return job;
  }

  clear(): readonly AnyJob[] {
    const jobs = [...this.#round, ...this.#asked];
    this.#round = [];
    this.#asked = [];
    return jobs;
  }
}

function isReady(inStep: boolean): (job: AnyJob) => boolean {
  return (job) => inStep || !job.inStep;
}
