// The seeds with which the simulators have caught mutants. Each commit runs those seeds.
import { CATALOG } from './catalog/index.ts';
import { readCatches } from './catches.ts';
import { PROFILE_OF } from './layers.ts';

export interface CatchingSeed {
  readonly simulator: string;
  readonly seed: number;
  readonly profile: string | undefined;
}

export function catchingSeeds(): readonly CatchingSeed[] {
  const catches = readCatches();
  return CATALOG.flatMap(({ name, profile: own }) => {
    const caught = catches.get(name);
    if (caught?.seed === undefined) return [];
    const { layer, seed } = caught;
    const profile = PROFILE_OF[layer] ?? own;
    if (profile !== undefined) return { simulator: 'swarm', seed, profile };
    return { simulator: layer === 'sim' ? 'core' : layer, seed, profile };
  });
}
