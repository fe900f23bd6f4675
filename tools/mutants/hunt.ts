// Plants one bug after another, and runs the layers of tests on each until one fails.
import { Copy } from './copy.ts';
import { layersFor } from './layers.ts';
import type { Mutant } from './mutant.ts';
import type { Wanted } from './options.ts';
import { printMatrix, printTable, progressLine } from './table.ts';
import { isCaught, type Trial, tryMutant } from './trial.ts';

/** Returns the exit code: 0 when every bug was caught. */
export async function hunt(wanted: Wanted): Promise<number> {
  const { budgetSeconds, everyLayer, layers } = wanted;
  const fits = (mutant: Mutant) => layersFor(mutant).filter((layer) => layers.includes(layer));
  const mutants = wanted.mutants.filter((mutant) => fits(mutant).length > 0);
  if (mutants.length === 0) {
    console.error('these layers cannot catch any of these planted bugs');
    return 2;
  }
  const copy = new Copy();
  const remove = () => copy.remove();
  process.once('exit', remove);
  const trials: Trial[] = [];
  for (const mutant of mutants) {
    const trial = await tryMutant(copy, mutant, wanted);
    trials.push(trial);
    console.error(progressLine(trial, budgetSeconds, trials.length, mutants.length));
  }
  printTable(trials, budgetSeconds);
  if (everyLayer) printMatrix(trials);
  const caught = trials.filter((trial) => isCaught(trial, budgetSeconds)).length;
  console.log(`\n${caught} of ${trials.length} planted bugs caught`);
  process.removeListener('exit', remove);
  remove();
  return caught === trials.length ? 0 : 1;
}
