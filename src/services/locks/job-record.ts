// Records that a job was done. A lock alone is not enough: a process with a late clock would
// acquire it after its release, and run the job again.
import { CoxswainError, type ErrorCode, type ErrorDetails } from '../../errors.ts';
import { grantLease, jsonValues, proposeWrites, type Write } from '../../kv/index.ts';
import { isPermanent } from './background-cleanup.ts';
import { type HeldLocks, OwnLocks } from './held-lock.ts';
import type { LockParts } from './lock-parts.ts';
import type { Tenure } from './tenure.ts';

const NAMESPACE = '.jobs';
const VALUES = jsonValues<number>();

/**
 * The job is recorded, but the writes of its work were refused. The code is that of the refusal.
 *
 * @internal
 */
export class JobWritesRefused extends CoxswainError {
  readonly #job: string;

  constructor(job: string, code: ErrorCode, message: string, details: ErrorDetails) {
    super(code, message, details);
    this.#job = job;
  }

  /** False for the error of another job, which the work of this one may pass on. */
  static isOf(job: string, error: unknown): boolean {
    return error instanceof JobWritesRefused && error.#job === job;
  }
}

type RecordExpiry = Pick<Write, 'keepMs' | 'lease'>;

export class JobRecord {
  readonly #parts: LockParts;
  readonly #job: string;
  readonly #keepMs: number;

  constructor(parts: LockParts, job: string, keepMs: number) {
    this.#parts = parts;
    this.#job = job;
    this.#keepMs = keepMs;
  }

  /** The lock of the job. */
  get lock(): string {
    return `${NAMESPACE}/${this.#job}`;
  }

  async exists(signal: AbortSignal): Promise<boolean> {
    return (await this.#token(signal)) !== undefined;
  }

  /**
   * Writes the record together with `writes`, on the condition that all locks are still held. After
   * an outage they still are, although their holder could not be sure. If the writes are refused,
   * writes the record alone, and then rejects.
   */
  async write(tenure: Tenure, writes: readonly Write[]): Promise<void> {
    const held = new OwnLocks(tenure);
    let refusal: CoxswainError | undefined;
    try {
      await this.#commit(held, writes).catch((error: CoxswainError) => {
        if (writes.length === 0) throw error;
        refusal = error;
        return this.#commit(held, []);
      });
    } catch (error) {
      const { code } = error as CoxswainError;
      if (code === 'ERR_CONDITION') throw tenure.lostError('the job was recorded', error);
      const message = this.#failure('but may not be recorded', error as CoxswainError);
      throw new CoxswainError(code, message, { cause: error, outcome: 'unknown' });
    }
    if (refusal === undefined) return;
    const what = 'and is recorded, but the writes that its work returned were not written';
    const details = { cause: refusal, outcome: 'not-applied' } as const;
    throw new JobWritesRefused(this.#job, refusal.code, this.#failure(what, refusal), details);
  }

  /** Rejects only with a permanent error. */
  async #commit(held: HeldLocks, writes: readonly Write[]): Promise<void> {
    try {
      await this.#propose(held, writes, { keepMs: this.#keepMs });
    } catch (error) {
      // Before machine version 7, only a lease can make a key expire.
      if (!(error as CoxswainError).message.includes("has no field 'keepMs'")) throw error;
      await this.#propose(held, writes, await this.#lease());
    }
  }

  async #propose(held: HeldLocks, writes: readonly Write[], expiry: RecordExpiry): Promise<void> {
    const { background, proposer } = this.#parts;
    const name = { namespace: NAMESPACE, key: this.#job };
    const content = VALUES.encode(held.token);
    const record = { ...name, content, contentType: 'application/json', ...expiry };
    const command = {
      writes: [...writes, record],
      conditions: [...held.conditions, { ...name, revision: 0 }],
    };
    let attempts = 0;
    // A full cluster still accepts the record alone, so the job does not wait for room.
    const isFinal = (error: unknown) =>
      isPermanent(error) ||
      (writes.length > 0 && (error as CoxswainError).code === 'ERR_QUOTA_EXCEEDED');
    const attempt = () => {
      attempts++;
      return proposeWrites(proposer, command);
    };
    try {
      await background.run(attempt, undefined, isFinal);
    } catch (error) {
      // An earlier attempt may have been applied although its response was lost.
      const token = attempts > 1 && (await background.run(() => this.#token(), undefined));
      if (token !== held.token) throw error;
    }
  }

  /** If no lease is available, the record is kept for ever: better than running a job twice. */
  #lease(): Promise<RecordExpiry> {
    const { background, mistakes, proposer } = this.#parts;
    return background.run(async () => {
      try {
        return { lease: await grantLease(proposer, this.#keepMs) };
      } catch (error) {
        if (!(error instanceof CoxswainError && error.message.includes('maxLeases'))) throw error;
        mistakes.warn('record', `the record of '${this.#job}' never expires: ${error.message}`);
        return {};
      }
    }, undefined);
  }

  /** Reads the token with which the job was done; 0 if the record was written by hand. */
  async #token(signal?: AbortSignal): Promise<number | undefined> {
    const query = { type: 'get', namespace: NAMESPACE, key: this.#job } as const;
    const [version] = (await this.#parts.proposer.read(query, { signal })).versions;
    return version?.content && (Number(Buffer.from(version.content).toString()) || 0);
  }

  #failure(what: string, cause: CoxswainError): string {
    return `the job '${this.#job}' was done ${what}: ${cause.message}`;
  }
}
