// Runs a transaction with optimistic concurrency control. The function reads one revision and
// collects its writes. One command then writes them, on condition that no key that was read has
// changed. If one has, the function runs again. `key-reservation.ts` keeps that rare, and fair.
//
// The function runs again only when the machine has refused the commit. A commit that fails in any
// other way may have been applied, so its error goes to the caller.
import type { Clock, WaitOptions } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { outageOf, pause, randomOf, untilClosing, whenAborted } from '../../../host/index.ts';
import { type KeyName, type KvProposer, refusalError, type Write } from '../../../kv/index.ts';
import { checkCommand, WRITE_OPTIONS } from '../../../kv/internal.ts';
import { checkArgument, checkOptions, FUNCTION, TEXT } from '../../../lib/check-arguments.ts';
import { messageOf, wasClosed } from '../../../lib/error-helpers.ts';
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import { Locks } from '../../../services/index.ts';
import type { Backend } from '../../backend.ts';
import { MAX_KEYS, TransactionAttempt, tooManyReads } from './attempt.ts';
import { LOCK_TTL_MS, readContested } from './contention-lock.ts';
import { type AttemptKeys, KeyReservation, Queues } from './key-reservation.ts';
import { nameOf, SnapshotReads } from './snapshot-reads.ts';
import type { TransactionOptions, TransactionWork } from './transaction.ts';

/** What all transactions of one cluster share. */
export interface TransactionContext {
  /** Repeats a command while the leader changes, and applies it once. */
  readonly proposer: KvProposer;
  readonly clock: Clock;
  readonly queues: Queues;
  /** The longest command that the cluster may take. */
  readonly maxBytes: () => number;
  /** Aborts when the cluster takes no more calls. */
  readonly ended: AbortSignal;
}

interface Prepared<T> extends AttemptKeys {
  readonly value: T;
  readonly reads: SnapshotReads['conditions'];
  readonly writes: readonly Write[];
  /** A written key that the holder of a contention lock has claimed. */
  readonly contested: KeyName | undefined;
}

const DEFAULT_MS = 10_000;
/** A commit that is sent just before the deadline would nearly always have an unknown outcome. */
const MIN_COMMIT_MS = 1000;
/** A single conflict is bad luck, and not worth the two log entries of a lock. */
const STARVING_CONFLICTS = 2;
const MAX_CONFLICTS = 32;
const DELAYS = { firstMs: 2, maxMs: 100 };
const NOT_APPLIED = { outcome: 'not-applied', retryable: true } as const;
const {
  ifRevision: _ifRevision,
  lease: _lease,
  ttlMs: _ttlMs,
  keepTtl: _keepTtl,
  ...SHARED_RULES
} = WRITE_OPTIONS;
const RULES = { by: TEXT, ...SHARED_RULES };

export function transactionContext(backend: Backend, ended: AbortSignal): TransactionContext {
  const { clock, feed: grants, logger, proposer } = backend;
  const locks = new Locks({ proposer, grants, clock, logger, ttlMs: LOCK_TTL_MS });
  const queues = new Queues({ locks, clock, logger });
  const maxBytes = () => backend.maxCommandBytes ?? Number.POSITIVE_INFINITY;
  return { proposer, clock, ended, queues, maxBytes };
}

export async function runTransaction<T>(
  context: TransactionContext,
  work: TransactionWork<T>,
  options: TransactionOptions,
): Promise<T> {
  checkArgument('transaction: work', work, FUNCTION);
  checkOptions('transaction', options, RULES);
  return new TransactionRun(context, work, options).run();
}

class TransactionRun<T> {
  readonly #context: TransactionContext;
  readonly #work: TransactionWork<T>;
  readonly #options: TransactionOptions;
  readonly #dueMs: number;
  /** Aborts with the error for the caller. It ends every wait but that for a commit. */
  readonly #stop = new AbortController();
  readonly #reservation: KeyReservation;
  /** The reads of the function, while it runs. */
  #reads: SnapshotReads | undefined;
  #conflicts = 0;
  #failedReads = 0;
  /** Why the last attempt has failed. */
  #obstacle: string | undefined;

  constructor(context: TransactionContext, work: TransactionWork<T>, options: TransactionOptions) {
    this.#context = context;
    this.#work = work;
    this.#options = options;
    this.#dueMs = context.clock.now() + (options.timeoutMs ?? DEFAULT_MS);
    this.#reservation = new KeyReservation(context.queues, this.#stop.signal);
  }

  async run(): Promise<T> {
    const { clock, ended } = this.#context;
    const { signal, timeoutMs = DEFAULT_MS } = this.#options;
    const stop = (error: CoxswainError) => this.#stop.abort(error);
    const cancels = [
      whenAborted(ended, () => stop(wasClosed('the cluster'))),
      whenAborted(signal, () => stop(aborted(signal?.reason))),
      clock.after(timeoutMs, () => stop(this.#late(timeoutMs))),
    ];
    try {
      for (;;) {
        const prepared = await this.#prepare();
        if (prepared !== undefined && (await this.#finish(prepared))) return prepared.value;
      }
    } finally {
      for (const cancel of cancels) cancel();
      void this.#reservation.end();
    }
  }

  /** Runs the function. Resolves with undefined if it has to run again. */
  async #prepare(): Promise<Prepared<T> | undefined> {
    const { maxBytes, proposer, queues } = this.#context;
    const { signal } = this.#stop;
    const reads = new SnapshotReads(proposer, () => this.#readWait());
    const claims = new Map<string, ReturnType<typeof readContested>>();
    const reading = (namespace: string) => {
      if (claims.has(namespace)) return;
      const heldToken = queues.tokenOf(namespace);
      claims.set(namespace, readContested(proposer, namespace, heldToken, this.#readWait()));
    };
    const attempt = new TransactionAttempt({ proposer, reads, reading, maxBytes: maxBytes() });
    const cancelLimit = this.#reservation.limit();
    this.#reads = reads;
    try {
      return await untilClosing(signal, async () => {
        const { value, writes } = await attempt.run(this.#work);
        if (reads.failure !== undefined) throw reads.failure.error;
        const contested = await findContested(writes, claims);
        if (writes.length > 0) reads.requireSameCluster();
        return { value, writes, reads: reads.conditions, contested };
      });
    } catch (error) {
      signal.throwIfAborted();
      // After a failed read, the function may have thrown only because of that.
      if (!(await this.#recover(reads.failure?.error))) throw error;
      return undefined;
    } finally {
      attempt.end();
      cancelLimit?.();
      this.#reads = undefined;
    }
  }

  /** Resolves with true if another attempt may get past this error of a read. */
  async #recover(error: unknown): Promise<boolean> {
    if (!(error instanceof CoxswainError)) return false;
    if (error.code === 'ERR_COMPACTED') {
      this.#countConflict('its revision was compacted while it read; raise keepRevisions');
    } else if (!error.retryable) return false;
    this.#obstacle = `a read has failed: ${error.message}`;
    await this.#backOff(++this.#failedReads);
    return true;
  }

  /** Resolves with false if the function has to run again. */
  async #finish(prepared: Prepared<T>): Promise<boolean> {
    const { contested, reads, writes } = prepared;
    if (writes.length === 0) return true;
    const command = this.#commandOf(prepared);
    // Without reads there is no conflict to avoid.
    const waiting =
      reads.length === 0 ? undefined : this.#reservation.beforeCommit(prepared, contested);
    if (waiting !== undefined) {
      this.#obstacle = `other transactions use ${nameOf(contested ?? (writes[0] as Write))} too`;
      await waiting;
      return false;
    }
    this.#stop.signal.throwIfAborted();
    const wait = {
      signal: this.#options.signal,
      timeoutMs: Math.max(MIN_COMMIT_MS, this.#leftMs()),
    };
    const { result } = await this.#context.proposer.propose(command, wait);
    if (result.ok) return true;
    if (result.reason !== 'condition') throw refusalError(result);
    this.#obstacle = `${nameOf(result)} was changed while the function ran`;
    this.#countConflict(
      `${this.#obstacle}. Write that key only through tx, here and in code that writes it often`,
    );
    await this.#reservation.afterConflict(prepared, result, this.#conflicts >= STARVING_CONFLICTS);
    // Writes that are not transactions make no reservations.
    if (this.#conflicts > STARVING_CONFLICTS)
      await this.#backOff(this.#conflicts - STARVING_CONFLICTS);
    return false;
  }

  #commandOf({ reads, writes }: Prepared<T>): Parameters<KvProposer['propose']>[0] {
    const { by, condition, labels, reason } = this.#options;
    const conditions = condition === undefined ? reads : [...reads, condition];
    if (conditions.length > MAX_KEYS) throw tooManyReads(conditions.length);
    const command = {
      type: 'write',
      writes,
      conditions,
      ...(by !== undefined && { by }),
      ...(labels !== undefined && { labels }),
      ...(reason !== undefined && { reason }),
    } as const;
    checkCommand(command);
    return command;
  }

  #countConflict(why: string): void {
    if (++this.#conflicts < MAX_CONFLICTS) return;
    const message = `transaction: gave up after ${MAX_CONFLICTS} attempts: ${why}`;
    throw new CoxswainError('ERR_CONDITION', message, NOT_APPLIED);
  }

  #backOff(failures: number): Promise<void> {
    const delayMs = retryDelayMs(failures, DELAYS, (1 + randomOf(this.#context.clock)) / 2);
    return pause(this.#context.clock, delayMs, this.#stop.signal);
  }

  #leftMs(): number {
    return Math.max(1, Math.ceil(this.#dueMs - this.#context.clock.now()));
  }

  /** A read ends before the transaction does, so that its error can say what is wrong. */
  #readWait(): WaitOptions {
    return { signal: this.#stop.signal, timeoutMs: Math.ceil(0.9 * this.#leftMs()) };
  }

  #late(timeoutMs: number): CoxswainError {
    const outage = outageOf(this.#context.proposer);
    let why = outage?.message ?? this.#obstacle ?? 'the cluster has not answered a read';
    if (this.#reads?.pending === 0 && this.#reads.failure === undefined) {
      why = 'its function has not returned';
    }
    const message = `transaction: not done in ${timeoutMs} ms: ${why}`;
    return new CoxswainError('ERR_TIMEOUT', message, NOT_APPLIED);
  }
}

async function findContested(
  writes: readonly Write[],
  claims: ReadonlyMap<string, Promise<(key: string) => boolean>>,
): Promise<KeyName | undefined> {
  for (const [namespace, reading] of writes.length === 0 ? [] : claims) {
    const isClaimed = await reading;
    const found = writes.find((write) => write.namespace === namespace && isClaimed(write.key));
    if (found !== undefined) return found;
  }
  return undefined;
}

function aborted(cause: unknown): CoxswainError {
  const message = `transaction: the signal was aborted: ${messageOf(cause)}`;
  return new CoxswainError('ERR_ABORTED', message, { ...NOT_APPLIED, cause });
}
