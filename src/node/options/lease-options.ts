// The option `lease` of a node, and its check.
import { checkObject, invalidOption } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';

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
}

export function checkLease(given: Partial<LeaseOptions>): LeaseOptions {
  checkObject('lease', given);
  checkKnown('lease.', given, ['maxClockDrift']);
  const { maxClockDrift = 0.2 } = given;
  if (typeof maxClockDrift !== 'number' || !(maxClockDrift >= 0 && maxClockDrift <= 0.9)) {
    throw invalidOption('lease.maxClockDrift', maxClockDrift, 'a number from 0 to 0.9');
  }
  return { maxClockDrift };
}
