// The parts of `Locks` that `lead` and `once` need.
import type { Clock } from '../../contracts/index.ts';
import type { HostMistakes } from '../../host/index.ts';
import type { KvProposer } from '../../kv/index.ts';
import type { Acquirer } from './acquirer.ts';
import type { Retries } from './retries.ts';
import type { Tenure } from './tenure.ts';

export interface LockParts {
  readonly proposer: KvProposer;
  readonly clock: Clock;
  readonly mistakes: HostMistakes;
  readonly acquirer: Acquirer;
  /** For records of jobs. Its timers do not keep the process alive. */
  readonly background: Retries;
  /** Runs the host's work under the locks, and abandons them if it exceeds `maxHoldMs`. */
  readonly perform: <T>(
    tenure: Tenure,
    maxHoldMs: number | undefined,
    work: () => T | PromiseLike<T>,
  ) => Promise<T>;
}
