// npm run chaos: runs members in separate processes, on real disks and over TCP. It kills, pauses
// and cuts them off, and worse, while clients write and read. `usage` lists the options.
import { setTimeout } from 'node:timers/promises';
import { runCommand } from '../sim/command.ts';
import { commit } from '../sim/commit.ts';
import { drill } from './deployment/drill.ts';
import { Figures } from './figures.ts';
import { HttpTrial } from './http-trial.ts';
import { compareLogs } from './logs.ts';
import { consistencyOf } from './messages.ts';
import { isIsolated, runIsolated } from './namespaces.ts';
import { type Options, readOptions, usage } from './options.ts';
import { overloadDrill } from './overload/overload-drill.ts';
import { registersTrial } from './registers-trial.ts';
import { playRound } from './rounds.ts';
import { playShared } from './shared-run.ts';
import { SharedSite } from './shared-site.ts';
import { Site } from './site.ts';

const MAX_STORM_MS = 15_000;
const CLOSE_MS = 60_000;

async function main(): Promise<number> {
  const options = readOptions();
  if (options === undefined) {
    console.log(usage);
    return 0;
  }
  endWithParent();
  if (options.isDeployment) process.exit(await drill(options));
  if (options.isOverload) process.exit(await overloadDrill(options.families));
  if (options.hasNamespaces && !isIsolated()) return runIsolated();
  const figures = new Figures();
  if (options.isShared) return runShared(figures, options);
  const site = await Site.open({ ...options, figures });
  process.on('exit', () => site.close());
  await play(site, figures, options);
  const growth = site.footprint.finding();
  if (growth !== undefined) site.find(growth);
  if (site.findings.length === 0) await closeAll(site);
  for (const line of [...figures.lines(), ...site.footprint.lines()]) console.log(line);
  if (site.namespaces !== undefined) console.log(`${site.namespaces.dropped()} packets dropped`);
  if (site.findings.length > 0) printFindings(site, options);
  // Closes the site: see above.
  process.exit(site.findings.length === 0 ? 0 : 1);
}

async function runShared(figures: Figures, options: Options): Promise<never> {
  const site = new SharedSite();
  process.on('exit', () => site.kill());
  await site.open(options.members, options.canary, figures);
  await playShared(site, figures, options);
  const late = setTimeout(CLOSE_MS).then(() =>
    site.find('a process was told to close, but did not'),
  );
  if (site.findings.length === 0) await Promise.race([site.close(), late]);
  for (const line of figures.lines()) console.log(line);
  if (site.findings.length > 0) printFindings(site, options);
  process.exit(site.findings.length === 0 ? 0 : 1);
}

async function play(site: Site, figures: Figures, options: Options): Promise<void> {
  const { isHttp, minutes, seed } = options;
  const trial = isHttp
    ? new HttpTrial(site, figures, seed, consistencyOf(options))
    : registersTrial(site, figures, seed);
  const started = performance.now();
  const leftMs = () => started + minutes * 60_000 - performance.now();
  for (let round = 0; round === 0 || leftMs() > 0; round++) {
    const maxMs = Math.min(MAX_STORM_MS, Math.max(3000, leftMs()));
    const storm = { maxMs, seed: seed * 100_000 + round };
    if (!(await playRound(site, trial, figures, storm))) return;
    const { ok, unknown } = figures.commands;
    site.tell(`round ${round + 1} passed: ${ok} commands acknowledged, ${unknown} unknown`);
  }
}

async function closeAll(site: Site): Promise<void> {
  for (const member of site.members) {
    if (!(await member.close(CLOSE_MS))) site.find(`${member.id} was told to close, but did not`);
  }
  if (site.findings.length > 0) return;
  const difference = await compareLogs(site.members.map(({ folder }) => folder));
  if (difference !== undefined) site.find(difference);
}

function printFindings({ findings, root }: Site | SharedSite, { seed }: Options): void {
  for (const finding of findings) console.log(`\nFOUND ${finding}`);
  console.log(`\nseed ${seed}, commit ${commit()}`);
  console.log(`the list of faults, the output of the members and their folders are in ${root}`);
}

/** This process ends with the one that started it, and the members end with this one. */
function endWithParent(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => process.exit(130));
  }
  const parent = process.ppid;
  setInterval(() => process.ppid === parent || process.exit(130), 500).unref();
}

await runCommand(usage, main);
