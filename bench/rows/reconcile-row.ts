// One row of the reconcile bench: comparing two sites with more and more differences, or keeping
// their sketches up to date while they write.
import { createPrng, nextInteger, type Prng } from '../../src/lib/prng.ts';
import { SketchedKeys } from '../../src/sync/protocol/index.ts';
import { collectGarbage } from './collect-garbage.ts';
import { ComparedSites, NAMESPACE } from './compared-sites.ts';
import { NegentropyPair } from './negentropy-pair.ts';
import type {
  ReconcileCase,
  ReconcileCost,
  ReconcileResult,
  ReconcileSpec,
  SketchTaxResult,
  SketchTaxSpec,
} from './row-types.ts';

/** The first checks make the sketches, and run code that is not optimised. */
const WARM = 2;
/** With more keys, one check by negentropy takes many seconds, so each round has only one. */
const FEW_KEYS = 100_000;
/** The numbers of the first keys are this far apart, so that lost keys lie between them. */
const GAP = 100;
/** An engine advances its sketches after so many writes, and has this plan by default. */
const FOLLOWED = 1000;
const PLAN = { seed: 1n, size: 4096 };

export async function measureReconcile(spec: ReconcileSpec): Promise<ReconcileResult> {
  return { coxswain: await measureSites(spec), negentropy: await measureNegentropy(spec) };
}

async function measureSites({ cases, keys, seed }: ReconcileSpec): Promise<ReconcileCost[][]> {
  const prng = createPrng(seed);
  const sites = await ComparedSites.open('memory');
  await sites.write(firstKeys(keys));
  const lost = new Set<number>();
  const costs: ReconcileCost[][] = [];
  for (const each of cases) {
    sites.expect(each.differences);
    const samples: ReconcileCost[] = [];
    // No collection is forced here: its sweeping would go on in other threads, and be counted.
    for (let left = WARM + each.checks; left > 0; left--) {
      const damaged = chooseKeys(prng, keys, each, lost);
      await sites.lose(damaged);
      const { cost, report } = await sites.check();
      const { length } = each.damage === 'lost' ? report.missing : report.mismatch;
      if (length !== damaged.length) throw new Error(`${length} of ${damaged.length} were found`);
      samples.push(cost);
      await (each.damage === 'lost' ? sites.delete(damaged) : sites.write(damaged));
    }
    costs.push(samples.slice(WARM));
  }
  await sites.close();
  return costs;
}

async function measureNegentropy(spec: ReconcileSpec): Promise<ReconcileCost[][]> {
  const { cases, keys, negentropy, seed } = spec;
  if (negentropy === undefined) return [];
  // Otherwise negentropy would pay for collecting the two sites.
  collectGarbage();
  const prng = createPrng(seed);
  const pair = new NegentropyPair(negentropy, firstKeys(keys));
  const costs: ReconcileCost[][] = [];
  for (const each of cases) {
    const samples: ReconcileCost[] = [];
    for (let left = Math.min(each.checks, keys > FEW_KEYS ? 1 : 3); left > 0; left--) {
      samples.push(await pair.check(chooseKeys(prng, keys, each, new Set())));
    }
    costs.push(samples);
  }
  return costs;
}

function firstKeys(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at * GAP);
}

/** Chooses keys from all over the key space. `lost` collects those that are no longer new. */
function chooseKeys(
  prng: Prng,
  keys: number,
  { damage, differences }: ReconcileCase,
  lost: Set<number>,
): readonly number[] {
  const chosen = new Set<number>();
  while (chosen.size < differences) {
    const offset = damage === 'lost' ? nextInteger(prng, 1, GAP) : 0;
    const key = nextInteger(prng, 0, keys) * GAP + offset;
    if (!lost.has(key)) chosen.add(key);
    if (damage === 'lost') lost.add(key);
  }
  return [...chosen];
}

/**
 * Measures the work of keeping sketches up to date by itself, between the writes. The difference
 * between runs with and without sketches is far smaller than their noise. So the engines here have
 * no sketches, and this function advances the same class as often as an engine does.
 */
export async function measureSketchTax(spec: SketchTaxSpec): Promise<SketchTaxResult> {
  const { keys, medium, samples, writes } = spec;
  const prng = createPrng(1);
  const sites = await ComparedSites.open(medium);
  await sites.write(firstKeys(keys));
  const sketches = sites.logs.map((log) => new SketchedKeys(log, NAMESPACE, PLAN));
  const follow = async () => {
    for (const sketch of sketches) sketch.advance(Number.POSITIVE_INFINITY);
  };
  await follow();
  const writeUs: number[] = [];
  const sketchUs: number[] = [];
  for (let left = WARM + samples; left > 0; left--) {
    let [writing, following] = [0, 0];
    for (let done = 0; done < writes; done += FOLLOWED) {
      const length = Math.min(FOLLOWED, writes - done);
      const written = Array.from({ length }, () => nextInteger(prng, 0, keys) * GAP);
      writing += await cpuUsOf(() => sites.write(written, 1));
      following += await cpuUsOf(follow);
    }
    writeUs.push(writing / writes);
    sketchUs.push(following / writes);
  }
  await sites.close();
  return { writeUs: writeUs.slice(WARM), sketchUs: sketchUs.slice(WARM) };
}

async function cpuUsOf(work: () => Promise<void>): Promise<number> {
  const start = process.cpuUsage();
  await work();
  const { system, user } = process.cpuUsage(start);
  return system + user;
}
