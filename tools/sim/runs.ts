// Turns the table of simulators into the runs of `--smoke` and `--nightly`.
import type { CatchingSeed } from '../mutants/catching-seeds.ts';
import { groupBy } from '../processes/group-by.ts';
import { SIMULATORS } from './simulators.ts';

/** The arguments of `npm run sim`. */
export type Run = readonly [name: string, ...args: string[]];

/** The first seeds of each simulator, and all further seeds that are known to catch a mutant. */
export function smokeRuns(catching: readonly CatchingSeed[]): readonly Run[] {
  return Object.entries(SIMULATORS).flatMap(([name, { smoke }]) => {
    const further = catching.filter(
      ({ profile, seed, simulator }) =>
        simulator === name && (profile !== undefined || seed >= smoke),
    );
    const byProfile = groupBy(further, ({ profile = '' }) => profile);
    const runs = Array.from(byProfile, ([profile, group]): Run => {
      const seeds = [...new Set(group.map(({ seed }) => seed))].sort((one, other) => one - other);
      return [name, '--only', seeds.join(), ...(profile === '' ? [] : ['--profile', profile])];
    });
    const first: Run = [name, '--from', '0', '--seeds', String(smoke)];
    return smoke === 0 ? runs : [first, ...runs];
  });
}

/** A `slowdown` of 2 halves the seeds. */
export function nightlyRuns(slowdown: number): readonly Run[] {
  return Object.entries(SIMULATORS).flatMap(([name, { nightly }]) =>
    nightly.map(
      ([seeds, ...args]): Run => [name, '--seeds', String(Math.ceil(seeds / slowdown)), ...args],
    ),
  );
}
