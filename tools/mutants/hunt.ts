// Plants one bug after another, and runs the layers of tests on each until one fails.
import { readCatches, recordCatch } from './catches.ts';
import { findUnconfirmed } from './confirm.ts';
import { Copy } from './copy.ts';
import { layersFor, type Verdict } from './layers.ts';
import type { Mutant } from './mutant.ts';
import type { Wanted } from './options.ts';
import { printMatrix, printTable, progressLine } from './table.ts';
import { firstHit, isCaught, type Trial, tryMutant } from './trial.ts';

/** Returns the exit code: 0 when every bug was caught. */
export async function hunt(wanted: Wanted): Promise<number> {
  const { budgetSeconds, everyLayer, layers } = wanted;
  const fits = (mutant: Mutant) => layersFor(mutant).filter((layer) => layers.includes(layer));
  const mutants = wanted.mutants.filter((mutant) => fits(mutant).length > 0);
  if (mutants.length === 0) {
    console.error('these layers cannot catch any of these planted bugs');
    return 2;
  }
  const catches = readCatches();
  const results = new Map<Mutant, Trial>();
  const copies = Array.from({ length: Math.min(wanted.jobs, mutants.length) }, () => new Copy());
  const remove = () => {
    for (const copy of copies) copy.remove();
  };
  process.once('exit', remove);
  const work = async (copy: Copy, queue: Iterable<Mutant>, confirmsLater: boolean) => {
    const hits = new Map<Mutant, Verdict>();
    for (const mutant of queue) {
      const last = catches.get(mutant.name);
      const trial = await tryMutant(copy, mutant, { ...wanted, confirmsLater }, last);
      results.set(mutant, trial);
      console.error(progressLine(trial, budgetSeconds, results.size, mutants.length));
      const { hit } = firstHit(trial);
      if (hit === undefined) continue;
      hits.set(mutant, hit);
      if (wanted.record) recordCatch(mutant.name, hit);
    }
    if (confirmsLater) await work(copy, await findUnconfirmed(copy.root, hits), false);
  };
  const queue = mutants.values();
  await Promise.all(copies.map((copy) => work(copy, queue, !everyLayer)));
  const trials = mutants.flatMap((mutant) => results.get(mutant) ?? []);
  printTable(trials, budgetSeconds);
  if (everyLayer) printMatrix(trials);
  const caught = trials.filter((trial) => isCaught(trial, budgetSeconds)).length;
  console.log(`\n${caught} of ${trials.length} planted bugs caught`);
  process.removeListener('exit', remove);
  remove();
  return caught === trials.length ? 0 : 1;
}
