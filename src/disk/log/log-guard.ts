// Decides which calls a log store refuses: all after a fault, because nobody knows what the disk
// holds then, all after its end, and reads of entries that it does not have.
import { CoxswainError } from '../../errors.ts';
import { diskError } from '../disk-error.ts';
import type { LogMap } from './log-map.ts';

export class LogGuard {
  #fault: CoxswainError | undefined;
  #closing: Promise<void> | undefined;

  get hasFailed(): boolean {
    return this.#fault !== undefined;
  }

  check(): void {
    if (this.#closing !== undefined) throw failed('the log is closed');
    this.checkFault();
  }

  /** For a write that was requested in time: it happens although the log is being closed. */
  checkFault(): void {
    if (this.#fault !== undefined) throw this.#fault;
  }

  /** Remembers the first error. Every later call fails with it. */
  fail(what: string, cause: unknown): CoxswainError {
    const error = diskError(what, cause);
    this.#fault ??= error;
    return error;
  }

  /** Runs `work` at the first call only. */
  close(work: () => Promise<void>): Promise<void> {
    this.#closing ??= work();
    return this.#closing;
  }
}

/** Throws ERR_STORE_FAILED or ERR_COMPACTED unless the log has all entries [from, until). */
export function checkRange(map: LogMap<unknown>, from: number, until: number): void {
  if (from < 1 || until > map.last.index + 1 || from >= until) {
    throw failed(`the log has no entries from ${from} to before ${until}`);
  }
  checkBase(map, from);
}

/** Throws ERR_COMPACTED if entry `from` was compacted. */
export function checkBase({ base }: LogMap<unknown>, from: number): void {
  if (from > base.index) return;
  const message = `entry ${from} was compacted: the log begins at entry ${base.index + 1}`;
  throw new CoxswainError('ERR_COMPACTED', message);
}

function failed(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_FAILED', message);
}
