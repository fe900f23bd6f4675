// Collects everything that is wrong with a store, with advice for each problem.
import { CoxswainError, type ErrorCode } from '../errors.ts';
import { storeCall } from '../host/index.ts';
import { messageOf } from '../lib/error-helpers.ts';
import { isLocked } from './stored-member.ts';

/** A problem that `verify` has found. */
export interface Finding {
  /** The error with which a node would stop, or refuse to open. */
  readonly code: ErrorCode;
  /** What is wrong, and where. */
  readonly problem: string;
  /** What an operator can do. */
  readonly advice: string;
}

/** The most findings to collect. */
const MAX_FINDINGS = 1000;

export class Findings {
  /** By problem, because several checks may find the same one. */
  readonly #found = new Map<string, Finding>();

  get list(): readonly Finding[] {
    return [...this.#found.values()];
  }

  /** Returns the result of the call. If it fails, records the error, and returns undefined. */
  async of<T>(what: string, call: () => Promise<T>): Promise<T | undefined> {
    try {
      return await storeCall(what, call);
    } catch (cause) {
      // A store that is in use cannot be examined.
      if (isLocked(cause)) throw cause;
      this.add(cause);
      return undefined;
    }
  }

  add(cause: unknown, advice?: string): void {
    const problem = messageOf(cause);
    if (this.#found.size === MAX_FINDINGS) return;
    const code = cause instanceof CoxswainError ? cause.code : 'ERR_STORE_FAILED';
    this.#found.set(problem, { code, problem, advice: advice ?? adviceOn(code) });
  }
}

function adviceOn(code: ErrorCode): string {
  switch (code) {
    case 'ERR_STORE_CORRUPT':
      return (
        'keep this data directory. If the other members have a majority, openCluster gets the ' +
        'data from them; with a RaftNode, remove this member, open it with join: true on a new ' +
        'directory, and add it again. If not, run `coxswain log recover` with the directories ' +
        'of all members, or with a backup'
      );
    case 'ERR_WRONG_CLUSTER':
      return 'keep the files of each history in a directory of their own, and make a new backup';
    case 'ERR_STORE_FORMAT':
      return (
        'use the storage that wrote this store, in a release of coxswain that is at least as new ' +
        'as the one that wrote it'
      );
    default:
      return (
        'the system could not read it: look at the disk and at the permissions of the data ' +
        'directory. Then verify it again, or verify a copy on a sound disk'
      );
  }
}
