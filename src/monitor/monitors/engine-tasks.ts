// Lists the tasks of sync engines. A task advances the same cursor as the stream to its peer, and
// fails for the same reasons. So tasks are not recorded as runs, which would count everything
// twice.
import type { Cancel } from '../../contracts/index.ts';
import type { MetricLabels } from '../member-labels.ts';
import type { MonitorPart } from './monitor-table.ts';

/** The part of a `SyncTask` that a monitor reads. */
export interface FollowedTask {
  readonly id: string;
  readonly site: string;
  readonly direction: 'push' | 'pull';
  readonly state:
    | 'pending'
    | 'running'
    | 'retrying'
    | 'completed'
    | 'failed'
    | 'paused'
    | 'cancelled';
  readonly cursor: number;
  readonly from: number;
  readonly target?: number | undefined;
  /** The number of attempts that have failed. */
  readonly failures: number;
  /** The last failure, until an attempt succeeds. */
  readonly reason?: string | undefined;
  /** When the state last changed, in ms since 1970. */
  readonly updatedAt: number;
}

/** A task that was started with `engine.tasks.start`. */
export interface EngineTaskReport
  extends Omit<FollowedTask, 'site' | 'cursor' | 'from' | 'target'> {
  readonly peer: string;
  /** From 0 to 1. Undefined if the task was cancelled, or its size is not known. */
  readonly done: number | undefined;
}

/** An engine forgets finished tasks, so their count would be meaningless. */
const COUNTED = ['pending', 'running', 'retrying', 'paused', 'failed'] as const;

export class EngineTasks {
  readonly #lists = new Set<() => readonly FollowedTask[]>();
  /** Peers stay here after their last task, so that their alerts can resolve. */
  readonly #peers = new Set<string>();

  follow(list: () => readonly FollowedTask[]): Cancel {
    this.#lists.add(list);
    return () => void this.#lists.delete(list);
  }

  reports(): readonly EngineTaskReport[] {
    return [...this.#lists].flatMap((list) => list().map(reportOf));
  }

  /** Counts the tasks for each peer and state. `keyOf` names the count. */
  parts(labels: MetricLabels, keyOf: (state: string) => string): readonly MonitorPart[] {
    const all = this.reports();
    for (const { peer } of all) this.#peers.add(peer);
    return [...this.#peers].flatMap((peer) => {
      const own = all.filter((task) => task.peer === peer);
      const isOver = own.length === 0;
      return COUNTED.map((state) => {
        const count = isOver ? undefined : own.filter((task) => task.state === state).length;
        const values = { [keyOf(state)]: count };
        return { of: peer, labels: { ...labels, peer, state }, values, isOver };
      });
    });
  }
}

function reportOf(task: FollowedTask): EngineTaskReport {
  const { direction, failures, id, reason, site, state, updatedAt } = task;
  return { id, peer: site, direction, state, done: doneOf(task), failures, reason, updatedAt };
}

/** Streams move the cursor past the target, and a new copy moves it back before the start. */
function doneOf({ cursor, from, state, target }: FollowedTask): number | undefined {
  if (state === 'completed') return 1;
  if (state === 'cancelled' || target === undefined || target <= from) return undefined;
  return Math.min(1, Math.max(0, (cursor - from) / (target - from)));
}
