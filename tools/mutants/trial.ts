// Plants one bug, and runs what caught it last time. If that passes, it runs one layer after
// another until one fails.
import { canWait } from './confirm.ts';
import type { Copy } from './copy.ts';
import {
  type Catch,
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

/** An edit that names something that is gone breaks any test, whatever that test checks. */
const DOES_NOT_RUN = /ReferenceError|SyntaxError|Transform failed|\w is not defined/;

export interface Trial {
  readonly mutant: Mutant;
  /** The results of the layers that ran, in order. */
  readonly verdicts: readonly Verdict[];
  /** Why the trial says nothing about the tests. */
  readonly misfit: string | undefined;
}

export interface TrialOptions
  extends Pick<Wanted, 'everyLayer' | 'layers' | 'recordedOnly'>,
    LayerOptions {
  /** The caller runs the failed tests without their bugs, with `findUnconfirmed`. */
  readonly confirmsLater?: boolean;
}

export async function tryMutant(
  copy: Copy,
  mutant: Mutant,
  options: TrialOptions,
  last?: Catch,
): Promise<Trial> {
  const { everyLayer, layers } = options;
  const verdicts: Verdict[] = [];
  try {
    // A patch that no longer fits is reported even if none of the chosen layers runs its code.
    copy.plant(mutant);
    copy.restore();
    if (last !== undefined && !everyLayer && layers.includes(last.layer)) {
      const verdict = await withBug(copy, mutant, () => runAgain(last, copy.root, mutant, options));
      const caught = verdict.caught && (await isDueToBug(verdict, copy, mutant, options));
      verdicts.push({ ...verdict, caught });
    }
    if (options.recordedOnly === true) return { mutant, verdicts, misfit: undefined };
    const wanted = layersFor(mutant).filter((each) => layers.includes(each));
    // A change of the code gives a seed another run, so the same layer is the most likely again.
    const isLast = (layer: Layer) => Number(layer === last?.layer);
    for (const layer of wanted.toSorted((one, other) => isLast(other) - isLast(one))) {
      if (verdicts.at(-1)?.caught === true && !everyLayer) break;
      verdicts.push(await tryLayer(copy, mutant, layer, options));
    }
  } catch (error) {
    return { mutant, verdicts, misfit: error instanceof Error ? error.message : String(error) };
  }
  return { mutant, verdicts, misfit: undefined };
}

/** If a test is too slow to prove anything, the layer runs again without its file. */
async function tryLayer(
  copy: Copy,
  mutant: Mutant,
  layer: Layer,
  options: TrialOptions,
): Promise<Verdict> {
  for (const without: string[] = []; ;) {
    const run = () => runLayer(layer, copy.root, mutant, { ...options, without });
    const verdict = await withBug(copy, mutant, run);
    if (!verdict.caught || (await isDueToBug(verdict, copy, mutant, options))) return verdict;
    const { file, reason, test } = verdict;
    console.error(`${layer}: too slow to tell anything about ${mutant.name}: ${test ?? reason}`);
    if (file === undefined || without.includes(file)) return { ...verdict, caught: false };
    without.push(file);
  }
}

function withBug(copy: Copy, mutant: Mutant, run: () => Promise<Verdict>): Promise<Verdict> {
  copy.plant(mutant);
  return run().finally(() => copy.restore());
}

/**
 * A failure counts if the same passes without the planted bug; otherwise this throws. A test that
 * ran out of time may just be slow, so it proves nothing. The exception is a hang: without the bug,
 * the test needs under half of that time.
 */
async function isDueToBug(
  verdict: Verdict,
  copy: Copy,
  mutant: Mutant,
  options: TrialOptions,
): Promise<boolean> {
  const { file, layer, limitSeconds, reason } = verdict;
  if (DOES_NOT_RUN.test(reason)) throw new Error(`${mutant.name} does not run: ${reason}`);
  if (options.confirmsLater === true && canWait(verdict)) return true;
  const quickSeconds = (limitSeconds ?? Number.POSITIVE_INFINITY) / 2;
  const baseline = await runAgain(verdict, copy.root, mutant, {
    huntSeconds: Math.min(options.huntSeconds, BASELINE_HUNT_SECONDS),
    testSeconds: file !== undefined && limitSeconds ? quickSeconds : options.testSeconds,
  });
  if (baseline.caught && baseline.limitSeconds === undefined) {
    throw new Error(`${layer} fails without a planted bug: ${baseline.test ?? baseline.reason}`);
  }
  if (baseline.caught || file !== undefined || limitSeconds === undefined) return !baseline.caught;
  if (baseline.seconds >= quickSeconds) return false;
  // The first run in a copy also compiles the sources, so on a busy host it can seem to hang.
  return (await withBug(copy, mutant, () => runAgain(verdict, copy.root, mutant, options))).caught;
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
