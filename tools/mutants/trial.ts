// Plants one bug, and runs one layer after another until one fails.
import type { Copy } from './copy.ts';
import { layersFor, runAgain, runLayer, type Verdict } from './layers.ts';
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
  want: Omit<Wanted, 'mutants' | 'list'>,
): Promise<Trial> {
  const verdicts: Verdict[] = [];
  try {
    copy.plant(mutant);
  } catch (error) {
    return { mutant, verdicts, misfit: error instanceof Error ? error.message : String(error) };
  }
  try {
    for (const layer of layersFor(mutant)) {
      if (!want.layers.includes(layer)) continue;
      const verdict = await runLayer(layer, copy.root, want.huntSeconds);
      verdicts.push(verdict);
      if (verdict.caught && !want.everyLayer) break;
    }
  } finally {
    copy.restore();
  }
  for (const verdict of verdicts) {
    if (verdict.caught) await checkBaseline(copy, verdict, want.huntSeconds);
  }
  return { mutant, verdicts, misfit: undefined };
}

/** Throws if the same fails without the planted bug: then the failure means nothing. */
async function checkBaseline(copy: Copy, failed: Verdict, huntSeconds: number): Promise<void> {
  const seconds = Math.min(huntSeconds, BASELINE_HUNT_SECONDS);
  const { caught, layer, rule } = await runAgain(failed, copy.root, seconds);
  if (caught) throw new Error(`${layer} fails without a planted bug: ${rule}`);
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
