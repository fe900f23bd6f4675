// Builds an earlier commit, and finds out what a build offers.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { UsageError } from '../sim/command.ts';

export const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));

/** The commit of the last release. docs/reference/formats.md lists all releases. */
export const LAST_RELEASE = '2510727';

export interface Build {
  readonly age: 'old' | 'new';
  /** The folder with its `package.json` and `dist`. */
  readonly folder: string;
  /** The newest version of `KvMachine` that it knows. */
  readonly kvVersion: number;
  /** Its processes keep reading by lease, and its members have read leases if they are new. */
  readonly readsByLease?: boolean;
  readonly lacksSecret?: boolean;
}

/** Imports an entry point of a build, such as `kv`, or `.` for the main one. */
export function importFrom<T>(folder: string, entry: string): Promise<T> {
  return import(pathToFileURL(join(folder, 'dist', entry, 'index.js')).href);
}

export async function describeBuild(age: Build['age'], given: string): Promise<Build> {
  const folder = resolve(given);
  if (!existsSync(join(folder, 'dist', 'cluster', 'index.js'))) {
    throw new UsageError(`${folder} is not built`);
  }
  const { KvMachine } = await importFrom<typeof import('coxswain/kv')>(folder, 'kv');
  const kvVersion = (await KvMachine.create()).version;
  return { age, folder, kvVersion };
}

/** It uses this checkout's packages if they include the commit's dependencies. */
export function buildCommit(commit: string, folder: string): void {
  const run = (cwd: string, program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
  try {
    run(REPOSITORY, 'git', 'rev-parse', '--verify', '--quiet', `${commit}^{commit}`);
  } catch {
    throw new UsageError(`${commit} is not a commit of this clone; a shallow one needs git fetch`);
  }
  mkdirSync(folder);
  run(REPOSITORY, 'git', 'archive', '--output', `${folder}.tar`, commit);
  run(folder, 'tar', '-xf', `${folder}.tar`);
  const [own, earlier] = [REPOSITORY, folder].map(
    (root) => JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages,
  );
  const paths = Object.keys(earlier[''].dependencies ?? {}).map((name) => `node_modules/${name}`);
  if (paths.every((path) => earlier[path].version === own[path]?.version)) {
    symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'));
  } else run(folder, 'npm', 'ci', '--ignore-scripts');
  execFileSync('npm', ['run', '-s', 'build'], { cwd: folder, stdio: 'inherit' });
}
