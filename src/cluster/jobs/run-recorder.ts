// Records the last and the next run of a job, for `coxswain jobs` and the inspector. The record has
// a key of its own. It is written apart from the checkpoint, and a job runs the same whether or
// not that succeeds.
import type { CoxswainError } from '../../errors.ts';
import { KvClient } from '../../kv/index.ts';
import { type JobRun, jobKeys, type RunRecord } from '../../kv/job-status/index.ts';
import { withoutCredentials } from '../../lib/check-arguments.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { Backend } from '../backend.ts';
import { CLUSTER_NAMESPACE } from '../cluster-namespace.ts';
import { processName } from '../process-name.ts';
import type { JobSchedule } from './schedule.ts';

export type RecorderBackend = Pick<Backend, 'clock' | 'logger' | 'proposer'>;

/** An attempt that has begun. `startedMs` is from the monotonic clock. */
export interface JobAttempt {
  readonly dueMs: number;
  readonly attempts: number;
  readonly startedAt: number;
  readonly startedMs: number;
}

/** The job, its lock and closing wait for each call. */
const TIMEOUT_MS = 2000;
const MAX_ERROR_LENGTH = 300;

export class RunRecorder {
  readonly #name: string;
  readonly #schedule: JobSchedule;
  readonly #backend: RecorderBackend;
  readonly #records: KvClient<RunRecord>;
  #hasWarned = false;

  constructor(name: string, schedule: JobSchedule, backend: RecorderBackend) {
    this.#name = name;
    this.#schedule = schedule;
    this.#backend = backend;
    this.#records = new KvClient({ proposer: backend.proposer, namespace: CLUSTER_NAMESPACE });
  }

  /** Records the first run after `doneMs`, unless the record has a later one. It never rejects. */
  planned(doneMs: number): Promise<void> {
    const planned = this.#planAfter(doneMs);
    return this.#update((stored) => {
      const isKnown =
        stored?.schedule === planned.schedule &&
        (planned.nextAt === null || Number(stored.nextAt) >= planned.nextAt);
      return isKnown ? undefined : { ...planned, lastRun: stored?.lastRun };
    });
  }

  /** Call it while the job's lock is held. It never rejects. */
  ended(attempt: JobAttempt, result: JobRun['result'], error?: unknown): Promise<void> {
    const { attempts, dueMs, startedAt, startedMs } = attempt;
    const lastRun: JobRun = {
      dueAt: dueMs,
      result,
      startedAt,
      durationMs: Math.round(this.#backend.clock.now() - startedMs),
      attempts,
      process: processName(),
      ...(result === 'failed' && { error: summaryOf(error) }),
    };
    // The lock may have expired, and another process may have begun a later attempt.
    return this.#update((stored) => {
      const { dueAt = 0, startedAt: otherStart = 0, process } = stored?.lastRun ?? {};
      const isLater = dueAt >= dueMs && otherStart > startedAt && process !== lastRun.process;
      return isLater && result !== 'succeeded' ? undefined : { ...this.#planAfter(dueMs), lastRun };
    });
  }

  #planAfter(doneMs: number): RunRecord {
    const nextAt = this.#schedule.next(doneMs);
    return { schedule: this.#schedule.text, nextAt: Number.isFinite(nextAt) ? nextAt : null };
  }

  /** `change` returns undefined to keep the record. */
  async #update(change: (stored: RunRecord | undefined) => RunRecord | undefined): Promise<void> {
    const key = jobKeys(this.#name).runs;
    const wait = { timeoutMs: TIMEOUT_MS };
    // Each conflict is with a process that starts or ends a run, so a few attempts are enough.
    for (let left = 3; left > 0; left--) {
      try {
        const stored = await this.#records.get(key, wait);
        const record = change(stored?.content);
        if (record === undefined) return;
        await this.#records.set(key, record, { ...wait, ifRevision: stored?.revision ?? 0 });
        return;
      } catch (error) {
        if ((error as CoxswainError).code !== 'ERR_CONDITION') return this.#log(error);
      }
    }
  }

  /** The job itself reports an outage. */
  #log(err: unknown): void {
    const { code, outcome, retryable } = err as CoxswainError;
    const isExpected = retryable || outcome === 'unknown' || code === 'ERR_CLOSED';
    const level = isExpected || this.#hasWarned ? 'debug' : 'warn';
    this.#hasWarned ||= !isExpected;
    const message = 'the status of a job could not be recorded; its runs are not affected';
    this.#backend.logger[level]({ err, job: this.#name }, message);
  }
}

function summaryOf(error: unknown): string {
  const words = messageOf(error).split(/(\s+)/, MAX_ERROR_LENGTH);
  const shown = words.map((word) => (word.includes('://') ? withoutCredentials(word) : word));
  return shown.join('').slice(0, MAX_ERROR_LENGTH);
}
