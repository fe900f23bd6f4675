// Turns the table of simulators into the runs of `--smoke` and `--nightly`.
import type { CatchingSeed } from '../mutants/catching-seeds.ts';
import { SHARES } from '../share/shares.ts';
import { SIMULATORS } from './simulators.ts';

/** The arguments of `npm run sim`. */
export type Run = readonly [name: string, ...args: string[]];

/**
 * The first seeds of each simulator, and all further seeds that are known to catch a mutant. With
 * `share`, only that share of the first seeds runs.
 */
export function smokeRuns(catching: readonly CatchingSeed[], share?: number): readonly Run[] {
  return Object.entries(SIMULATORS).flatMap(([name, { smoke }], at) => {
    // The offset spreads the simulators with few seeds over the shares.
    const part = ((share ?? 0) + at) % SHARES;
    const boundOf = (each: number) => Math.ceil((smoke * each) / SHARES);
    const [from, until] = share === undefined ? [0, smoke] : [boundOf(part), boundOf(part + 1)];
    const further = catching.filter(
      ({ profile, seed, simulator }) =>
        simulator === name && (profile !== undefined || seed < from || seed >= until),
    );
    const byProfile = Map.groupBy(further, ({ profile = '' }) => profile);
    const runs = Array.from(byProfile, ([profile, group]): Run => {
      const seeds = [...new Set(group.map(({ seed }) => seed))].sort((one, other) => one - other);
      return [name, '--only', seeds.join(), ...(profile === '' ? [] : ['--profile', profile])];
    });
    const first: Run = [name, '--from', String(from), '--seeds', String(until - from)];
    return from === until ? runs : [first, ...runs];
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
