// npm run chaos -- --shared: rounds in which the processes on shared folders are killed, paused and
// reloaded, while calls go through all of them.
import { setTimeout } from 'node:timers/promises';
import { Random } from '../../src/testkit/index.ts';
import type { Figures } from './figures.ts';
import { HttpTrial } from './http-trial.ts';
import { consistencyOf } from './messages.ts';
import type { Options } from './options.ts';
import { type SharedFolder, type SharedSite, sharedFaults } from './shared-site.ts';

const CLIENTS = 12;
const STRIKES = 4;

export async function playShared(site: SharedSite, figures: Figures, options: Options) {
  const { families, minutes, seed } = options;
  const trial = new HttpTrial(site, figures, seed, consistencyOf(options));
  const random = new Random(seed, 'faults');
  const endMs = performance.now() + minutes * 60_000;
  // The faults of one folder follow each other, and those of different folders overlap.
  const strike = async (folder: SharedFolder) => {
    for (let count = 0; count < STRIKES; count++) {
      await setTimeout(random.integer(200, 1500));
      const family = random.pick(families);
      figures.struck(family);
      await sharedFaults[family]?.(folder, random);
      if (performance.now() > endMs) return;
    }
  };
  do {
    if (!(await trial.isCalm())) return;
    trial.start(CLIENTS);
    await Promise.all([...site.folders.values()].map(strike));
    const isWell = await trial.isCalm();
    await trial.stop();
    figures.rounds++;
    if (isWell) await trial.judge();
  } while (site.findings.length === 0 && performance.now() < endMs);
}
