// The `context.index` at which the transactional machines of a restored cluster continue.
//
// A backup does not know the numbers that were given out after it, neither by its own cluster nor
// by other restores. So counting on from the backup cannot work: two backups that are restored one
// after the other would meet. The number has to follow from the time of day alone, on a scale that
// runs faster than any machine.
//
// Programs derive IDs such as `index * 100 + position`, so the usual scale has small numbers. Data
// that is already beyond that scale continues on the large one, which release 0.5.0 always used.
// The small scale stays below every number of the large one for two centuries.

const START_OF_2026_MS = 1_767_225_600_000;
const SCALES = [
  { originMs: START_OF_2026_MS, stepsPerMs: 250 },
  { originMs: 0, stepsPerMs: 1000 },
];
/** No cluster counts this far by itself. As many numbers are skipped if the clock is wrong. */
const MANY_STEPS = 1e12;
/** In 2112, the large scale has used half of the safe integers. */
const LATEST_MS = 2 ** 52 / 1000;

/** `used` is the highest number that the restored data knows. */
export function unusedStep(used: number, wallMs: number): number {
  const floor = Math.max(used, MANY_STEPS);
  const steps = SCALES.map(
    ({ originMs, stepsPerMs }) => Math.floor(wallMs - originMs) * stepsPerMs,
  );
  return steps.find((step) => step > floor && wallMs < LATEST_MS) ?? floor + MANY_STEPS;
}
