// Connects a `ConsistencyChecker` with a `SyncMonitor`.
import type { Cancel } from '../../contracts/index.ts';
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';
import type { MonitoredNode } from '../member-labels.ts';
import type { FollowedCheck } from './check-record.ts';
import type { SyncMonitor } from './sync-monitor.ts';

/** The part of a `ConsistencyChecker` that a monitor listens to. */
export interface FollowedChecker {
  /** Subscribes to an event of the checker. */
  on(event: 'report', listener: (report: FollowedCheck) => void): unknown;
  /** Subscribes to an event of the checker. */
  on(event: 'failed', listener: (site: string, error: unknown) => void): unknown;
  /** Removes a listener. */
  off(event: 'report', listener: (report: FollowedCheck) => void): unknown;
  /** Removes a listener. */
  off(event: 'failed', listener: (site: string, error: unknown) => void): unknown;
}

/**
 * Records the result of each check, and each periodic check that fails. In a cluster, pass the
 * engine's `node`: only the leader repeats its checks, so other members drop their results, which
 * would otherwise keep an alert active for ever. Returns a function that unsubscribes. Throws
 * ERR_INVALID_OPTION.
 */
export function followChecker(
  monitor: SyncMonitor,
  checker: FollowedChecker,
  node?: MonitoredNode,
): Cancel {
  checkArgument('followChecker: monitor', monitor, withMethods('recordCheck', 'follow'));
  checkArgument('followChecker: checker', checker, withMethods('on', 'off'));
  if (node !== undefined) checkArgument('followChecker: node', node, withMethods('metrics'));
  const sites = new Set<string>();
  const onReport = (report: FollowedCheck) => {
    monitor.recordCheck(report);
    sites.add(report.site);
  };
  const onFailed = (site: string, error: unknown) => {
    monitor.recordCheckFailure(site, error);
    sites.add(site);
  };
  const forget = () => {
    for (const site of sites) monitor.forgetCheck(site);
    sites.clear();
  };
  const cancel = monitor.follow(() => {
    if (sites.size > 0 && node !== undefined && node.metrics().role !== 'leader') forget();
  });
  checker.on('report', onReport);
  checker.on('failed', onFailed);
  return () => {
    cancel();
    checker.off('report', onReport);
    checker.off('failed', onFailed);
    forget();
  };
}
