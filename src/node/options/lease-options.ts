// The option `lease` of a node, and its check.
import { MAX_READ_LEASE_MS } from '../../formats/index.ts';
import { checkInteger, checkObject, invalidOption } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import type { RaftOptions } from '../../raft/index.ts';
import { READ_LEASE_LIMITS, UNSEEN_MS } from '../../raft/index.ts';

/**
 * An assumption of leases, which `whileLeader` and reads with consistency `lease` rely on.
 *
 * @category Options
 */
export interface LeaseOptions {
  /**
   * How much faster one member's clock may run than another's, as a fraction from 0 to 0.9. Leases
   * are shorter by this fraction. Default 0.2: to correct a clock, chrony lets it run up to 8.3 %
   * too fast or too slow, so that two clocks can differ by 18 %.
   */
  readonly maxClockDrift: number;
  /**
   * The length of this member's read leases, in ms, such as 100. While the member holds one, it
   * answers reads with consistency `lease` from memory, and writes wait for it. At most 1000, and a
   * tenth of the shortest election timeout of any voter. Default 0: only the leader has a lease.
   */
  readonly readMs?: number;
}

export function checkLease(given: Partial<LeaseOptions>, electionMinMs: number): LeaseOptions {
  checkObject('lease', given);
  checkKnown('lease.', given, ['maxClockDrift', 'readMs']);
  const { maxClockDrift = 0.2, readMs = 0 } = given;
  if (typeof maxClockDrift !== 'number' || !(maxClockDrift >= 0 && maxClockDrift <= 0.9)) {
    throw invalidOption('lease.maxClockDrift', maxClockDrift, 'a number from 0 to 0.9');
  }
  if (readMs === 0) return { maxClockDrift };
  checkReadLease('lease.readMs', readMs, { electionMinMs, maxClockDrift });
  return { maxClockDrift, readMs };
}

/** Refuses a lease that this member would not grant as the leader, or could never use. */
export function checkReadLease(
  name: string,
  readMs: number,
  { electionMinMs, maxClockDrift }: Pick<RaftOptions, 'electionMinMs' | 'maxClockDrift'>,
): void {
  checkInteger(name, readMs, 0, MAX_READ_LEASE_MS);
  const mostMs = Math.floor(electionMinMs / READ_LEASE_LIMITS.perTimeout);
  if (readMs > mostMs) {
    throw invalidOption(name, readMs, `at most ${mostMs}, a tenth of electionTimeoutMs[0]`);
  }
  const lostMs = Math.floor(UNSEEN_MS / (1 - maxClockDrift));
  if (readMs === 0 || readMs > lostMs) return;
  throw invalidOption(name, readMs, `0, or more than the ${lostMs} that clock errors may take`);
}
