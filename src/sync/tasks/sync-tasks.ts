// The tasks of an engine: one-shot replications that the application starts, in addition to the
// engine's continuous replication.
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { Waits } from '../../host/index.ts';
import { checkArgument, checkOptions, guard, oneOf, TEXT } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { noAddress, type PeerLink } from '../client/peer-link.ts';
import { checkWait } from '../common/check-calls.ts';
import {
  isEnded,
  type SyncStrategy,
  type SyncTaskState,
  type TaskCall,
} from '../protocol/index.ts';
import { batchOf, STRATEGY_RULES, type StrategyOptions } from '../strategies/strategy-options.ts';
import { type SyncTask, TaskRun } from './task-run.ts';

/** The options of `SyncTasks.start`. */
export interface SyncTaskOptions extends StrategyOptions {
  /** `pull` fetches the peer's changes, and `push` sends this site's. Default `pull`. */
  readonly direction?: 'push' | 'pull';
}

/** Selects tasks in `SyncTasks.list`. */
export interface SyncTaskFilter {
  readonly site?: string;
  readonly state?: SyncTaskState;
}

export interface SyncTasksParts {
  /** Throws if there is no such peer. */
  readonly linkOf: (call: string, site: string) => PeerLink;
  readonly clock: Clock;
  readonly random: () => number;
  readonly waits: Waits;
  readonly changed: (task: SyncTask) => void;
}

/** Finished tasks are kept until there are this many tasks. */
const MAX_TASKS = 1000;
const STATES = [
  'pending',
  'running',
  'retrying',
  'completed',
  'failed',
  'paused',
  'cancelled',
] as const;

/**
 * One-shot replications with peers, available as `engine.tasks`. Continuous replication needs no
 * tasks. Use them for peers without strategies, to show the progress of a copy, or to learn when it
 * is complete.
 *
 * @example
 * ```ts
 * const { id } = engine.tasks.start('us', { direction: 'pull' });
 * const { versions } = await engine.tasks.done(id);
 * ```
 */
export class SyncTasks {
  readonly #parts: SyncTasksParts;
  readonly #runs = new Map<string, TaskRun>();
  #count = 0;

  /** @internal */
  constructor(parts: SyncTasksParts) {
    this.#parts = parts;
  }

  /**
   * Starts a task, which replicates until the receiver has everything that the sender has now. The
   * peer needs an address. Throws ERR_INVALID_OPTION, or ERR_QUEUE_FULL if 1,000 tasks are
   * unfinished.
   */
  start(site: string, options: SyncTaskOptions = {}): SyncTask {
    const rules = { ...STRATEGY_RULES, direction: oneOf('push', 'pull') };
    checkOptions('tasks.start', options, rules);
    const { clock, linkOf, random } = this.#parts;
    const link = linkOf('tasks.start', site);
    if (!link.hasAddress) throw noAddress('tasks.start', site);
    this.#makeRoom();
    const { direction = 'pull', maxRetries = 8 } = options;
    const strategy: Omit<SyncStrategy, 'due'> = { direction, maxRetries, batch: batchOf(options) };
    const onChange = (run: TaskRun) => {
      this.#parts.changed(run.view());
      this.#parts.waits.look();
    };
    const run = new TaskRun(`task-${++this.#count}`, strategy, { clock, link, onChange, random });
    this.#runs.set(run.id, run);
    run.begin();
    return run.view();
  }

  /** Lists the tasks of this process, oldest first. */
  list(filter: SyncTaskFilter = {}): readonly SyncTask[] {
    checkOptions('tasks.list', filter, { site: guard(TEXT), state: guard(oneOf(...STATES)) });
    const { site, state } = filter;
    const runs = [...this.#runs.values()].filter((run) => {
      return (site ?? run.site) === run.site && (state ?? run.state) === run.state;
    });
    return runs.map((run) => run.view());
  }

  /** Undefined if there is no such task, or it ended long ago. */
  get(id: string): SyncTask | undefined {
    return this.#runs.get(id)?.view();
  }

  /** Suspends the task until `resume`. Throws ERR_CONDITION if the task has failed or ended. */
  pause(id: string): SyncTask {
    return this.#call('pause', id);
  }

  /** Continues a paused task. Throws ERR_CONDITION if the task is not paused. */
  resume(id: string): SyncTask {
    return this.#call('resume', id);
  }

  /** Ends the task, and keeps what it has delivered. Throws ERR_CONDITION if it has ended. */
  cancel(id: string): SyncTask {
    return this.#call('cancel', id);
  }

  /** Restarts a failed task where it stopped. Throws ERR_CONDITION if it has not failed. */
  retry(id: string): SyncTask {
    return this.#call('retry', id);
  }

  /**
   * Resolves when the task is completed. Rejects with its last error if it fails, and with
   * ERR_ABORTED if it is cancelled. Without `timeoutMs` it waits for 30 seconds.
   */
  async done(id: string, options: WaitOptions = {}): Promise<SyncTask> {
    checkWait('tasks.done', options);
    const run = this.#known('tasks.done', id);
    const find = () => {
      if (run.state === 'completed') return run.view();
      if (run.state !== 'failed' && run.state !== 'cancelled') return undefined;
      const message = `${id} was cancelled`;
      throw run.error ?? new CoxswainError('ERR_ABORTED', message, { outcome: 'unknown' });
    };
    const why = () => [`${id} was not completed`, run.error?.message ?? []].flat().join(': ');
    return this.#parts.waits.until(find, why, options);
  }

  /** Cancels the tasks of a removed peer, or all tasks when the engine closes. */
  end(site: string | undefined, error: CoxswainError): void {
    for (const run of [...this.#runs.values()]) if ((site ?? run.site) === run.site) run.end(error);
  }

  #call(call: TaskCall, id: string): SyncTask {
    const run = this.#known(`tasks.${call}`, id);
    run.call(call);
    return run.view();
  }

  #known(call: string, id: string): TaskRun {
    checkArgument(`${call}: id`, id, TEXT);
    const run = this.#runs.get(id);
    if (run !== undefined) return run;
    const message = `${call}: there is no task '${id}' in this process`;
    throw invalidArgument(message);
  }

  #makeRoom(): void {
    if (this.#runs.size < MAX_TASKS) return;
    const oldest = [...this.#runs.values()].find(
      ({ state }) => isEnded(state) || state === 'failed',
    );
    if (oldest === undefined) {
      const message = `tasks.start: ${MAX_TASKS} tasks are unfinished; wait for one or cancel it`;
      throw new CoxswainError('ERR_QUEUE_FULL', message, {
        outcome: 'not-applied',
        retryable: true,
      });
    }
    this.#runs.delete(oldest.id);
  }
}
