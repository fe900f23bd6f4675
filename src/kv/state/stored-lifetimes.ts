// From machine version 18 on, a temporary version records its deadline and its lease, so that a
// rollback can restore them. The tables of expiries and leases know only the current versions.
import type { Mutable } from '../../lib/short-lived.ts';
import type { Version } from '../../versions/index.ts';
import { nameOf } from './key-name.ts';
import type { StateParts } from './state-parts.ts';

/** Both fields are undefined for a permanent version. */
export interface Lifetime {
  /** In log time. */
  readonly deadlineMs: number | undefined;
  readonly lease: number | undefined;
}

type LifetimeTables = Pick<StateParts, 'expiries' | 'leases'>;

export function isTemporary({ deadlineMs, lease }: Lifetime): boolean {
  return deadlineMs !== undefined || lease !== undefined;
}

export function recordedLifetime({ expiresAt, lease, logDeadline }: Version): Lifetime {
  return { deadlineMs: logDeadline ?? expiresAt, lease };
}

/** What makes this site delete the current version of a key. */
export function presentLifetime({ expiries, leases }: LifetimeTables, name: string): Lifetime {
  return { deadlineMs: expiries.of(name), lease: leases.of(name) };
}

/** `aheadMs` is how far the time of day is ahead of log time. */
export function recordLifetime(
  version: Mutable<Version>,
  { deadlineMs, lease }: Lifetime,
  aheadMs: number,
): Version {
  if (lease !== undefined) version.lease = lease;
  if (deadlineMs === undefined) return version;
  version.expiresAt = deadlineMs + Math.round(aheadMs);
  if (version.expiresAt !== deadlineMs) version.logDeadline = deadlineMs;
  else if (version.logDeadline !== undefined) delete version.logDeadline;
  return version;
}

/** Completes a current version that was written before machine version 18. */
export function withLifetime(
  state: LifetimeTables & { revisionOf(name: string): number },
  version: Version,
): Version {
  if (state.expiries.size + state.leases.size === 0) return version;
  if (isTemporary(recordedLifetime(version))) return version;
  const name = nameOf(version);
  const present = presentLifetime(state, name);
  if (!isTemporary(present) || state.revisionOf(name) !== version.revision) return version;
  return recordLifetime({ ...version }, present, 0);
}

export function hasEnded(
  { leases }: LifetimeTables,
  { deadlineMs, lease }: Lifetime,
  timeMs: number,
): boolean {
  if (deadlineMs !== undefined && deadlineMs <= Math.ceil(timeMs)) return true;
  return lease !== undefined && leases.live(lease) === undefined;
}
