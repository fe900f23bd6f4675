// Keeps the record of a job's attempts, and of its next run. An attempt is recorded before its work
// starts, so that it counts even if that work ends its process.
import { CoxswainError } from '../../errors.ts';
import { KvClient, type LockCondition } from '../../kv/index.ts';
import {
  type BegunAttempt,
  type JobRun,
  jobKeys,
  lostRun,
  type RunRecord,
  runRecordIn,
} from '../../kv/job-status/index.ts';
import { withoutCredentials } from '../../lib/check-arguments.ts';
import { CLUSTER_NAMESPACE } from '../../lib/cluster-namespace.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { Backend } from '../backend.ts';
import type { JobSchedule } from './schedule.ts';

export type RecorderBackend = Pick<Backend, 'clock' | 'logger' | 'proposer'>;

/** Returns undefined to keep the record. */
type RecordChange = (stored: RunRecord) => RunRecord | undefined;

interface UpdateOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly condition?: LockCondition;
}

/** The job, its lock and closing wait for each call that ends an attempt. */
const BRIEFLY = { timeoutMs: 2000 };
const MAX_ERROR_LENGTH = 300;

export class RunRecorder {
  readonly #name: string;
  readonly #schedule: JobSchedule;
  readonly #backend: RecorderBackend;
  readonly #records: KvClient<unknown>;
  /** The end of an attempt that the cluster has not confirmed. */
  #unconfirmed: RecordChange | undefined;
  #hasWarned = false;

  constructor(name: string, schedule: JobSchedule, backend: RecorderBackend) {
    this.#name = name;
    this.#schedule = schedule;
    this.#backend = backend;
    this.#records = new KvClient({ proposer: backend.proposer, namespace: CLUSTER_NAMESPACE });
  }

  async read(signal: AbortSignal): Promise<RunRecord> {
    if (this.#unconfirmed !== undefined) await this.#update(this.#unconfirmed, { signal });
    this.#unconfirmed = undefined;
    return (await this.#get({ signal })).record;
  }

  /** Records the first run after `doneMs`, unless the record has a later one. It never rejects. */
  async planned(doneMs: number): Promise<void> {
    const plan = this.#planAfter(doneMs);
    const change: RecordChange = (stored) => {
      const isKnown =
        stored.schedule === plan.schedule &&
        (plan.nextAt === null || Number(stored.nextAt) >= plan.nextAt);
      return isKnown ? undefined : { ...stored, ...plan };
    };
    await this.#update(change, BRIEFLY).catch((error: unknown) => this.#log(error));
  }

  /** An attempt that is still open has lost the lock, and so has failed. */
  async begun(attempt: BegunAttempt, condition: LockCondition, signal: AbortSignal): Promise<void> {
    const change: RecordChange = (stored) => ({
      ...stored,
      lastRun: stored.running ? lostRun(stored.running) : stored.lastRun,
      running: attempt,
    });
    await this.#update(change, { condition, signal });
  }

  /** Takes back an attempt whose work has not started. It never rejects. */
  withdrawn(attempt: BegunAttempt): Promise<void> {
    return this.#end(({ running, ...rest }) => (isSame(running, attempt) ? rest : undefined));
  }

  /** A later call for the same attempt replaces the result. It never rejects. */
  ended(run: JobRun): Promise<void> {
    return this.#end(({ running, ...stored }) => {
      // The lock may have expired, and another process may have begun a later attempt.
      const last = running ?? stored.lastRun;
      if (last !== undefined && !isSame(last, run) && (running || isLater(last, run))) return;
      // In a rolling deploy, the old schedule must not replace the new one.
      const isOwn = stored.schedule === this.#schedule.text || this.isAbandoned(stored);
      return { ...stored, ...(isOwn && this.#planAfter(run.dueAt)), lastRun: run };
    });
  }

  /** True if the record has another schedule, whose next run nobody has begun on time. */
  isAbandoned({ nextAt, running, schedule }: RunRecord): boolean {
    if (schedule === this.#schedule.text || running !== undefined) return false;
    return (nextAt ?? 0) <= this.#backend.clock.wallMs();
  }

  #planAfter(doneMs: number): { schedule: string; nextAt: number | null } {
    const nextAt = this.#schedule.next(doneMs);
    return { schedule: this.#schedule.text, nextAt: Number.isFinite(nextAt) ? nextAt : null };
  }

  async #end(change: RecordChange): Promise<void> {
    this.#unconfirmed = change;
    try {
      await this.#update(change, BRIEFLY);
      this.#unconfirmed = undefined;
    } catch (error) {
      this.#log(error);
    }
  }

  async #get(options: UpdateOptions): Promise<{ record: RunRecord; revision: number }> {
    const stored = await this.#records.get(jobKeys(this.#name).runs, options);
    return { record: runRecordIn(stored?.content), revision: stored?.revision ?? 0 };
  }

  async #update(change: RecordChange, { condition, ...wait }: UpdateOptions): Promise<void> {
    // Each conflict is with a process that starts, or ends a run, so a few attempts are enough.
    for (let left = 3; ; left--) {
      const { record, revision } = await this.#get(wait);
      const changed = change(record);
      if (changed === undefined) return;
      const options = { ...wait, ifRevision: revision, ...(condition && { condition }) };
      try {
        return void (await this.#records.set(jobKeys(this.#name).runs, changed, options));
      } catch (cause) {
        const { code, message } = cause as CoxswainError;
        if (code !== 'ERR_CONDITION') throw cause;
        if (left === 1) throw new CoxswainError(code, message, { cause, retryable: true });
      }
    }
  }

  /** The job itself reports an outage. */
  #log(err: unknown): void {
    const { code, outcome, retryable } = err as CoxswainError;
    const isExpected = retryable || outcome === 'unknown' || code === 'ERR_CLOSED';
    const level = isExpected || this.#hasWarned ? 'debug' : 'warn';
    this.#hasWarned ||= !isExpected;
    this.#backend.logger[level]({ err, job: this.#name }, 'the status of a job was not recorded');
  }
}

function isSame(one: Partial<JobRun> | undefined, other: Partial<JobRun>): boolean {
  const fields = ['dueAt', 'attempts', 'startedAt', 'process'] as const;
  return fields.every((field) => one?.[field] === other[field]);
}

function isLater(other: Partial<JobRun>, run: JobRun): boolean {
  if (other.dueAt !== run.dueAt) return Number(other.dueAt) > run.dueAt;
  if (run.result === 'succeeded') return false;
  return other.result === 'succeeded' || Number(other.attempts) >= Number(run.attempts);
}

/** The text of an error for the record. */
export function summaryOf(error: unknown): string {
  const words = messageOf(error).split(/(\s+)/, MAX_ERROR_LENGTH);
  const shown = words.map((word) => (word.includes('://') ? withoutCredentials(word) : word));
  return shown.join('').slice(0, MAX_ERROR_LENGTH);
}
