// How many cases a property looks at: 500 in `npm test`, 3,000 in `npm run tool -- search`, and a
// million in `npm run tool -- properties`.
import * as fc from 'fast-check';
import { howMany } from '../how-many.ts';

const RUNS = Number(process.env['RUNS'] ?? howMany(500, 3000));

/**
 * `holds` throws for a case in which the property is broken. `share` of the usual number of cases
 * is enough where each takes long.
 */
export async function check<T>(
  cases: fc.Arbitrary<T>,
  holds: (example: T) => void,
  share = 1,
): Promise<void> {
  await fc.assert(fc.property(cases, holds), { numRuns: Math.ceil(RUNS * share) });
}

/** For what needs promises, which take longer: a tenth of the cases. */
export async function checkAsync<T>(
  cases: fc.Arbitrary<T>,
  holds: (example: T) => Promise<void>,
): Promise<void> {
  await fc.assert(fc.property(cases, holds), { numRuns: Math.ceil(RUNS / 10) });
}
