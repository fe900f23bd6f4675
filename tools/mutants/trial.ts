// Plants one bug, and runs one layer after another until one fails.
import type { Copy } from './copy.ts';
import {
  type Layer,
  type LayerOptions,
  layersFor,
  runAgain,
  runLayer,
  type Verdict,
} from './layers.ts';
import type { Mutant } from './mutant.ts';
import type { Wanted } from './options.ts';

/** How long the simulator runs to show that it finds nothing without a planted bug. */
const BASELINE_HUNT_SECONDS = 3;

export interface Trial {
  readonly mutant: Mutant;
  /** The results of the layers that ran, in order. */
  readonly verdicts: readonly Verdict[];
  /** Why the bug could not be planted. */
  readonly misfit: string | undefined;
}

export async function tryMutant(
  copy: Copy,
  mutant: Mutant,
  want: Omit<Wanted, 'mutants' | 'list'> & LayerOptions,
): Promise<Trial> {
  const verdicts: Verdict[] = [];
  try {
    copy.plant(mutant);
    copy.restore();
  } catch (error) {
    return { mutant, verdicts, misfit: error instanceof Error ? error.message : String(error) };
  }
  for (const layer of layersFor(mutant)) {
    if (!want.layers.includes(layer)) continue;
    const verdict = await tryLayer(copy, mutant, layer, want);
    verdicts.push(verdict);
    if (verdict.caught && !want.everyLayer) break;
  }
  return { mutant, verdicts, misfit: undefined };
}

/**
 * A failure counts if the same passes without the planted bug; otherwise this throws. A test that
 * ran out of time may just be slow, so it proves nothing, and the layer runs again without its
 * file. The exception is a hang: without the bug, the test needs under half of that time.
 */
async function tryLayer(
  copy: Copy,
  mutant: Mutant,
  layer: Layer,
  options: LayerOptions,
): Promise<Verdict> {
  const huntSeconds = Math.min(options.huntSeconds, BASELINE_HUNT_SECONDS);
  for (const without: string[] = []; ; ) {
    copy.plant(mutant);
    const verdict = await runLayer(layer, copy.root, { ...options, without }).finally(() => {
      copy.restore();
    });
    if (!verdict.caught) return verdict;
    const { file, limitSeconds, rule } = verdict;
    const quickSeconds = (limitSeconds ?? Number.POSITIVE_INFINITY) / 2;
    const testSeconds = file !== undefined && limitSeconds ? quickSeconds : options.testSeconds;
    const baseline = await runAgain(verdict, copy.root, { huntSeconds, testSeconds, without });
    if (baseline.caught && baseline.limitSeconds === undefined) {
      throw new Error(`${layer} fails without a planted bug: ${baseline.rule}`);
    }
    if (!baseline.caught && (file !== undefined || baseline.seconds < quickSeconds)) return verdict;
    console.error(`${layer}: too slow to tell anything about ${mutant.name}: ${rule}`);
    if (file === undefined || without.includes(file)) return { ...verdict, caught: false };
    without.push(file);
  }
}

/** The first layer that failed, and how many seconds all layers took up to then. */
export function firstHit({ verdicts }: Trial): { seconds: number; hit: Verdict | undefined } {
  let seconds = 0;
  for (const verdict of verdicts) {
    seconds += verdict.seconds;
    if (verdict.caught) return { seconds, hit: verdict };
  }
  return { seconds, hit: undefined };
}

/** Was the bug caught before all layers together had used up the budget? */
export function isCaught(trial: Trial, budgetSeconds: number): boolean {
  const { hit, seconds } = firstHit(trial);
  return hit !== undefined && seconds <= budgetSeconds;
}
