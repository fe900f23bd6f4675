// npm run soak: runs a whole cluster for a long time, under a steady load and with faults.
import { randomInt } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../sim/command.ts';
import { printCounts, printGrowth } from './figures.ts';
import { judgeGrowth, LEAST_MINUTES } from './growth.ts';
import { readHistory } from './history.ts';
import { readJournals } from './journal.ts';
import { judge } from './judge.ts';
import { soak } from './soak.ts';

const USAGE = `npm run soak -- [--minutes N] [--seed N] [--keep] | --judge FOLDER

Runs three members, one of them a shared folder, and two workers, with a fault every half minute.
It then restores a backup, and checks the journals for broken promises and for leaks.

  --minutes N     how long the load runs. Default 10; growth is judged from ${LEAST_MINUTES} on
  --seed N        chooses the faults and the calls, but not their timing. Default: a random one
  --keep          keeps the journals, logs and data of a run without findings too
  --judge FOLDER  runs nothing, and judges the journals that an earlier run has kept

To find the cause of a leak, send SIGUSR2 to a process. It writes a heap snapshot into the folder.`;

const SHOWN_FINDINGS = 30;

/** Returns the exit code. */
function report(folder: string): number {
  const journal = readJournals(folder);
  const [history, growth] = [readHistory(journal), judgeGrowth(journal)];
  printCounts(history);
  printGrowth(growth);
  const findings = [...(growth?.findings ?? []), ...judge(history)];
  for (const finding of findings.slice(0, SHOWN_FINDINGS)) console.log(finding);
  console.log(`Findings: ${findings.length}`);
  return findings.length === 0 ? 0 : 1;
}

await runCommand(USAGE, async () => {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string' },
      seed: { type: 'string' },
      keep: { type: 'boolean' },
      judge: { type: 'string' },
    },
  });
  if (values.judge !== undefined) {
    if (Object.keys(values).length > 1) throw new UsageError('--judge takes no other option');
    if (existsSync(join(values.judge, 'parent.journal'))) return report(values.judge);
    throw new UsageError(`${values.judge} has no journals of a soak test`);
  }
  const minutes = Number(values.minutes ?? 10);
  if (!(minutes >= 0.25 && minutes < Infinity)) {
    throw new UsageError(`--minutes is ${values.minutes}; accepted: a number from 0.25`);
  }
  const seed = wholeNumber('seed', values.seed) ?? randomInt(2 ** 31);
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-soak-'));
  console.log(`Seed ${seed}, ${minutes} minutes, in ${folder}`);
  await soak(folder, minutes, seed);
  const code = report(folder);
  if (code !== 0 || values.keep) console.log(`Journals, logs and data: ${folder}`);
  else rmSync(folder, { recursive: true, force: true });
  return code;
});
