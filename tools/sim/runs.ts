// Turns the table of simulators into the runs of `--smoke` and `--nightly`.
import { SIMULATORS } from './simulators.ts';

/** The arguments of `npm run sim`. */
export type Run = readonly [name: string, ...args: string[]];

export function smokeRuns(): readonly Run[] {
  return Object.entries(SIMULATORS).map(([name, { smoke }]) =>
    typeof smoke === 'number'
      ? [name, '--from', '0', '--seeds', String(smoke)]
      : [name, '--only', smoke.join()],
  );
}

/** A `slowdown` of 2 halves the seeds. */
export function nightlyRuns(slowdown: number): readonly Run[] {
  return Object.entries(SIMULATORS).flatMap(([name, { nightly }]) =>
    nightly.map(
      ([seeds, ...args]): Run => [name, '--seeds', String(Math.ceil(seeds / slowdown)), ...args],
    ),
  );
}
