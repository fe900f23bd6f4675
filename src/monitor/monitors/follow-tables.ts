// Connects a `TableSync` of `coxswain/databases` with a `SyncMonitor`.
import type { Cancel } from '../../contracts/index.ts';
import { checkArgument, TEXT, withMethods } from '../../lib/check-arguments.ts';
import type { SyncMonitor } from './sync-monitor.ts';
import type { SyncTaskAbout } from './sync-run.ts';

/** The part of a `TableSync`'s status that a monitor reads. */
export interface FollowedStatus {
  readonly state:
    | 'idle'
    | 'starting'
    | 'copying'
    | 'running'
    | 'incomplete'
    | 'paused'
    | 'retrying'
    | 'stopped';
  readonly reason?: string | undefined;
  readonly recordsSynced: number;
  readonly errorCount: number;
  readonly recentErrors: readonly { readonly code: string; readonly message: string }[];
  readonly rejected: number;
  readonly lagMs: number;
}

/**
 * Records the progress of `sync`, under a name of your choice. A process that does not run the
 * replication reports nothing. Returns a function that unsubscribes. Throws ERR_INVALID_OPTION.
 */
export function followTables(
  monitor: SyncMonitor,
  name: string,
  sync: { status(): FollowedStatus },
): Cancel {
  checkArgument('followTables: monitor', monitor, withMethods('recordStart', 'follow'));
  checkArgument('followTables: name', name, TEXT);
  checkArgument('followTables: sync', sync, withMethods('status'));
  const task = `tables ${name}`;
  // The totals of a replication continue after a period in which another process ran it.
  let before = NOTHING;
  let isHere = false;
  const leave = () => {
    if (!isHere) return;
    isHere = false;
    monitor.recordStart(task, aboutOf(name));
    monitor.recordEnd(task, 'cancelled');
  };
  const cancel = monitor.follow(() => {
    const status = sync.status();
    if (status.state === 'idle') return leave();
    record(monitor, name, task, status, before);
    before = status;
    isHere = true;
  });
  return () => {
    cancel();
    leave();
  };
}

const RUNNING = { state: 'running', reason: undefined } as const;
const NOTHING = { recordsSynced: 0, errorCount: 0, rejected: 0 };

function record(
  monitor: SyncMonitor,
  name: string,
  task: string,
  status: FollowedStatus,
  before: Pick<FollowedStatus, 'recordsSynced' | 'errorCount' | 'rejected'>,
): void {
  const { errorCount, lagMs, recentErrors, recordsSynced, rejected } = status;
  // A monitor shows rejected rows by their number.
  const { reason, state } = status.state === 'incomplete' ? RUNNING : status;
  monitor.recordStart(task, aboutOf(name));
  const oldestAtMs = lagMs > 0 ? monitor.wallMs() - lagMs : undefined;
  const isBusy = state === 'starting' || state === 'copying';
  const progress = { cursor: recordsSynced, oldestAtMs, isBusy, reason, refused: rejected };
  monitor.recordProgress(task, progress);
  if (recordsSynced > before.recordsSynced) {
    monitor.recordSuccess(task, recordsSynced - before.recordsSynced);
  }
  for (let row = before.rejected; row < rejected; row++) {
    const message = 'the target refuses a row; rejected() names it';
    monitor.recordError(task, 'rejected row', { code: 'ERR_DATABASE', message });
  }
  const failures = errorCount - before.errorCount;
  for (let failure = failures; failure > 0; failure--) {
    monitor.recordError(task, '', recentErrors.at(-failure) ?? recentErrors[0]);
    if (state !== 'stopped') monitor.recordRetry(task);
  }
  if (state === 'stopped') monitor.recordEnd(task, 'failed');
  else if (state === 'running' && lagMs === 0) monitor.recordEnd(task, 'completed');
}

function aboutOf(peer: string): SyncTaskAbout {
  return { peer, direction: 'push', kind: 'database' };
}
