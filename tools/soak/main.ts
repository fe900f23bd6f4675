// npm run tool -- soak: runs a whole cluster for a long time, under a steady load and with faults.
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { canSickenDisks } from '../../bench/failover/sick-disk.ts';
import { printFindings, runInFolder } from '../processes/findings.ts';
import { runCommand, UsageError, wholeNumber } from '../sim/command.ts';
import { printCounts, printGrowth } from './figures.ts';
import { judgeGrowth, LEAST_MINUTES } from './growth.ts';
import { readHistory } from './history.ts';
import { ACTIONS, type Action, readJournals } from './journal.ts';
import { judge } from './judge.ts';
import { soak } from './soak.ts';

const USAGE = `npm run tool -- soak [--minutes N] [--seed N] [--faults LIST] [--keep]
npm run tool -- soak --judge FOLDER

Runs three members, one of them a shared folder, and two workers, with a fault every half minute.
It restores points in time and a backup, and checks the journals for broken promises and for leaks.

  --minutes N     how long the load runs. Default 10; growth is judged from ${LEAST_MINUTES} on
  --seed N        chooses the faults and the calls, but not their timing. Default: a random one
  --faults LIST   the faults that follow the first pause, with commas. Default: all of
                  ${ACTIONS.join(',')}
  --keep          keeps the journals, logs and data of a run without findings too
  --judge FOLDER  runs nothing, and judges the journals that an earlier run has kept

To find the cause of a leak, send SIGUSR2 to a process. It writes a heap snapshot into the folder.`;

/** Prints the figures, and returns the findings. */
function report(folder: string): readonly string[] {
  const journal = readJournals(folder);
  const [history, growth] = [readHistory(journal), judgeGrowth(journal)];
  printCounts(history);
  printGrowth(growth);
  return [...(growth?.findings ?? []), ...judge(history)];
}

function chooseActions(list: string | undefined): readonly Action[] {
  const possible = ACTIONS.filter((action) => !action.endsWith('-disk') || canSickenDisks());
  if (possible.length < ACTIONS.length) console.log('Hung and full disks need Linux and cc.');
  const chosen = (list?.split(',') ?? possible) as readonly Action[];
  if (chosen.every((action) => possible.includes(action))) return chosen;
  throw new UsageError(`--faults is ${list}; accepted: some of ${possible.join(',')}`);
}

await runCommand(USAGE, async () => {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string' },
      seed: { type: 'string' },
      faults: { type: 'string' },
      keep: { type: 'boolean' },
      judge: { type: 'string' },
    },
  });
  if (values.judge !== undefined) {
    if (Object.keys(values).length > 1) throw new UsageError('--judge takes no other option');
    if (existsSync(join(values.judge, 'parent.journal')))
      return printFindings(report(values.judge));
    throw new UsageError(`${values.judge} has no journals of a soak test`);
  }
  const minutes = Number(values.minutes ?? 10);
  if (!(minutes >= 0.25 && minutes < Infinity)) {
    throw new UsageError(`--minutes is ${values.minutes}; accepted: a number from 0.25`);
  }
  const seed = wholeNumber('seed', values.seed) ?? randomInt(2 ** 31);
  const actions = chooseActions(values.faults);
  return runInFolder('soak', values.keep, async (folder) => {
    console.log(`Seed ${seed}, ${minutes} minutes, in ${folder}`);
    await soak(folder, { minutes, seed, actions });
    return report(folder);
  });
});
