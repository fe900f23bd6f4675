// The seeds with which the simulators have caught mutants. Each commit runs those seeds.
import { CATALOG } from './catalog/index.ts';
import { readCatches } from './catches.ts';
import type { Layer } from './layers.ts';

export interface CatchingSeed {
  readonly simulator: string;
  readonly seed: number;
  readonly profile: string | undefined;
}

/** The other layers with seeds have the names of their simulators. */
const SIMULATOR_OF: Partial<Record<Layer, string>> = { sim: 'core', listed: 'bootstrap' };

export function catchingSeeds(): readonly CatchingSeed[] {
  const catches = readCatches();
  return CATALOG.flatMap(({ name, profile }) => {
    const caught = catches.get(name);
    if (caught?.seed === undefined) return [];
    return { simulator: SIMULATOR_OF[caught.layer] ?? caught.layer, seed: caught.seed, profile };
  });
}
