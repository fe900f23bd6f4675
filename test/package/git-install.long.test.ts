// The package as npm installs it from a git URL: it is built on the way, since git has no `dist`.
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { copyRepository, runFirstExample } from '../support/package/packed.ts';

const LONGEST_MS = 240_000;
const UNREACHABLE = /\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ENETUNREACH|ETIMEDOUT)\b/;
/** What the build needs of the development dependencies: the others would take npm a minute. */
const BUILD_PACKAGES = [
  '@aws-sdk/client-s3',
  '@openfeature/server-sdk',
  '@types/node',
  'esbuild',
  'lit-html',
  'rolldown',
  'rollup',
  'rollup-plugin-dts',
  'typescript',
];

const folder = mkdtempSync(join(tmpdir(), 'coxswain-git-'));

afterAll(() => rmSync(folder, { recursive: true, force: true }));

function commitRepository(): string {
  const repository = copyRepository(join(folder, 'repository'));
  const path = join(repository, 'package.json');
  const manifest = JSON.parse(readFileSync(path, 'utf8'));
  const needed = BUILD_PACKAGES.map((name) => [name, manifest.devDependencies[name]]);
  writeFileSync(path, JSON.stringify({ ...manifest, devDependencies: Object.fromEntries(needed) }));
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  const commit = [...author, 'commit', '-q', '--no-gpg-sign', '-m', 'all'];
  for (const words of [['init', '-q'], ['add', '.'], commit]) {
    execFileSync('git', words, { cwd: repository, stdio: 'pipe' });
  }
  return repository;
}

/** What npm says when it fails, or nothing. */
function install(url: string, host: string): Promise<string> {
  const words = ['install', '--prefer-offline', '--no-audit', '--no-fund', url];
  const limits = { timeout: LONGEST_MS, killSignal: 'SIGKILL' } as const;
  return new Promise((resolve) => {
    execFile('npm', words, { cwd: host, ...limits }, (error, _, stderr) =>
      resolve(error === null ? '' : `${error.signal ?? ''} ${stderr}`),
    );
  });
}

it(
  'is whole when it is installed from a git URL, and runs the first example of the README',
  async ({ skip }) => {
    const host = join(folder, 'host');
    mkdirSync(host);
    writeFileSync(join(host, 'package.json'), '{ "name": "host", "version": "1.0.0" }');
    const failure = await install(`git+file://${commitRepository()}`, host);
    skip(
      UNREACHABLE.test(failure),
      'npm cannot reach its registry, and has not kept what it needs',
    );
    expect(failure).toBe('');
    expect(runFirstExample(host)).toBe('Anna\n');
  },
  2 * LONGEST_MS,
);
