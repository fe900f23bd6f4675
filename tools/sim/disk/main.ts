// npm run sim -- disk: runs whole nodes on simulated disks, one seed after another, or one seed
// with its trace. `usage` lists the options.
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../command.ts';
import { commit } from '../commit.ts';
import {
  drawNodesPlan,
  type NodesLine,
  type NodesReport,
  simulateNodes,
  tryEndPoints,
} from './nodes/index.ts';

const usage = `npm run sim -- disk OPTIONS
  --seeds N [--from F]   searches N seeds (100), from F on (the time of day)
  --seed S               replays one seed with its trace, a line of JSON an event
  --ends N [--from F]    lets processes end at N pairs of calls of the disk, and opens what is left
  --canary               with any of these: disks that confirm before they have stored`;

const options = {
  seeds: { type: 'string' },
  from: { type: 'string' },
  seed: { type: 'string' },
  ends: { type: 'string' },
  canary: { type: 'boolean' },
} as const;

const PROGRESS_EVERY_MS = 5000;
const MAX_FAILURES = 5;
const LAST_LINES = 50;

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const numberOf = (name: 'seeds' | 'from' | 'seed' | 'ends') => wholeNumber(name, values[name]);
  const canary = values.canary === true;
  const seed = numberOf('seed');
  const seeds = numberOf('seeds');
  const from = numberOf('from');
  const ends = numberOf('ends');
  if (seeds === 0 || ends === 0) throw new UsageError('0 of them: that searches nothing');
  if ([seed, seeds, ends].filter((goal) => goal !== undefined).length > 1) {
    throw new UsageError('--seed, --seeds and --ends exclude each other');
  }
  const first = from ?? Math.floor(Date.now() / 1000) * 1000;
  if (ends !== undefined) return endProcesses(first, ends);
  if (seed === undefined) return search(first, seeds ?? 100, canary);
  return replay(seed, canary);
}

async function replay(seed: number, canary: boolean): Promise<number> {
  const report = await simulateNodes({ plan: drawNodesPlan(seed, canary), trace: printLine });
  if (report.broken !== undefined) printFailure(report, []);
  const { hash, simulatedMs } = report;
  const seconds = (simulatedMs / 1000).toFixed(1);
  console.log(`seed ${seed}: ${seconds} s, trace hash ${hash.toString(16).padStart(8, '0')}`);
  return report.broken === undefined ? 0 : 1;
}

async function endProcesses(from: number, count: number): Promise<number> {
  let tried = 0;
  for (let seed = from; tried < count; seed++) {
    const points = await tryEndPoints(seed);
    tried += points.tried;
    if (points.fault === undefined) continue;
    console.log(`npm run sim -- disk --ends 1 --from ${seed}\n  ${points.fault}`);
    return 1;
  }
  console.log(`${tried} pairs of crashes: nothing that was confirmed was lost or refused`);
  return 0;
}

async function search(from: number, seeds: number, canary: boolean): Promise<number> {
  const started = performance.now();
  const seconds = () => (performance.now() - started) / 1000;
  const counts = new Map<string, number>();
  const total = { seeds: 0, failed: 0, simulatedMs: 0, settled: 0, events: 0 };
  let said = started;
  while (total.seeds < seeds && total.failed < MAX_FAILURES) {
    const lines: NodesLine[] = [];
    const keep = (line: NodesLine) => {
      lines.push(line);
      if (lines.length > LAST_LINES) lines.shift();
    };
    const plan = drawNodesPlan(from + total.seeds, canary);
    const report = await simulateNodes({ plan, trace: keep });
    total.seeds++;
    total.simulatedMs += report.simulatedMs;
    total.settled += report.settled;
    total.events += report.events;
    for (const [what, count] of report.counts) counts.set(what, (counts.get(what) ?? 0) + count);
    if (report.broken !== undefined) {
      total.failed++;
      printFailure(report, lines);
    }
    if (performance.now() - said < PROGRESS_EVERY_MS) continue;
    said = performance.now();
    console.log(`${total.seeds} seeds, ${total.failed} failed, ${Math.round(seconds())} s`);
  }
  const simulated = total.simulatedMs / 1000;
  console.log(`seeds ${from} to ${from + total.seeds - 1}: ${total.failed} failed`);
  console.log(
    `${Math.round(simulated)} cluster-seconds, ${Math.round(simulated / seconds())} in a second`,
  );
  console.log(`${total.settled} commands with a known outcome, all checked`);
  console.log(`${total.events} transactions that watchers received, all checked`);
  for (const [what, count] of counts) console.log(`  ${String(count).padStart(8)}  ${what}`);
  return total.failed === 0 ? 0 : 1;
}

function printFailure({ broken, plan }: NodesReport, lines: readonly NodesLine[]): void {
  console.log(`\nseed ${plan.seed} FAILED at ${broken?.atMs} ms:`);
  console.log(`  ${broken?.message}`);
  console.log(`  commit ${commit()}, plan ${JSON.stringify(plan)}`);
  if (lines.length > 0) console.log(`  the last ${lines.length} lines of its trace:`);
  for (const line of lines) printLine(line);
  const flag = plan.disk.confirmsEarly ? ' --canary' : '';
  console.log(`  replay: npm run sim -- disk --seed ${plan.seed}${flag}\n`);
}

function printLine(line: NodesLine): void {
  console.log(JSON.stringify(line));
}

await runCommand(usage, main);
