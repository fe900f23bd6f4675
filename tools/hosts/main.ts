// npm run tool -- hosts: installs the packed package into a real project for each runtime,
// framework and tool of the guide on platforms, and takes it through a write, a watch, a lock, a
// job and a stop.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { runCommand, UsageError } from '../sim/command.ts';
import { freePorts } from '../sim/free-ports.ts';
import type { Host } from './host.ts';
import { HOSTS } from './hosts.ts';
import { Project } from './project.ts';
import { Service } from './service.ts';

type Verdict = 'passed' | 'failed' | 'skipped';

const usage = `npm run tool -- hosts [HOST…] OPTIONS
  HOST            ${HOSTS.map(({ name }) => name).join(', ')} (all)
  --tarball FILE  installs this file, instead of building and packing the package
  --keep          keeps the projects, and prints where they are`;

const options = { tarball: { type: 'string' }, keep: { type: 'boolean' } } as const;

async function main(): Promise<number> {
  const { positionals, values } = parseArgs({ options, allowPositionals: true });
  const hosts = positionals.length === 0 ? HOSTS : positionals.map(hostNamed);
  const root = mkdtempSync(join(tmpdir(), 'coxswain-hosts-'));
  process.once('exit', () => {
    if (values.keep) console.log(`The projects are in ${root}`);
    else rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  });
  // The programs have process groups of their own, which a signal for this one does not reach.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  const tarball = values.tarball === undefined ? pack(root) : resolve(values.tarball);
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const host of hosts) counts[await tryHost(host, join(root, host.name), tarball)]++;
  console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
  return counts.failed === 0 ? 0 : 1;
}

function hostNamed(name: string): Host {
  const host = HOSTS.find((each) => each.name === name);
  if (host === undefined) throw new UsageError(`there is no host ${name}`);
  return host;
}

function pack(folder: string): string {
  execFileSync('npm', ['pack', '--silent', '--pack-destination', folder], { encoding: 'utf8' });
  return join(folder, readdirSync(folder)[0] ?? '');
}

async function tryHost(host: Host, folder: string, tarball: string): Promise<Verdict> {
  if (host.needs !== undefined && spawnSync(host.needs, ['--version']).error !== undefined) {
    console.log(`skipped  ${host.title}: ${host.needs} is not installed`);
    return 'skipped';
  }
  const [service = 0, member = 0] = await freePorts(2);
  const project = new Project({ folder, tarball, ports: [service, member] });
  const killPrograms = () => project.killPrograms();
  process.prependListener('exit', killPrograms);
  const startedMs = Date.now();
  try {
    await host.run(project, new Service(project));
    console.log(`passed   ${host.title} (${Math.round((Date.now() - startedMs) / 1000)} s)`);
    return 'passed';
  } catch (error) {
    console.log(`FAILED   ${host.title}\n${(error as Error).stack}\n${project.lastOutput()}`);
    return 'failed';
  } finally {
    killPrograms();
    process.off('exit', killPrograms);
  }
}

await runCommand(usage, main);
