import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { adviceFor } from '../../examples/25-deployment/local-deployment.ts';

const MAIN = ['--import', 'tsx', 'examples/25-deployment/main.ts'];
const PATIENTLY = { timeout: 120_000, interval: 200 };

test('the deployment serves commands, and Prometheus watches its three members', async ({
  skip,
}) => {
  const advice = adviceFor('nginx', 'openssl', 'prometheus');
  skip(advice !== undefined, advice);
  execFileSync('node', ['tools/prepare/main.js']);
  const child = spawn(process.execPath, MAIN, { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  let output = '';
  child.stdout.on('data', (text) => (output += text));
  await expect.poll(() => output, PATIENTLY).toContain('Ctrl-C');

  const script = output
    .match(/^ {2}(export|npx) .*/gm)
    .join('\n')
    .replace('npx coxswain', 'node dist/cli/main.js');
  expect(execFileSync('sh', ['-ec', script], { encoding: 'utf8' })).toBe('3000\n');
  const api = `${/^Prometheus: (.*)/m.exec(output)[1]}/api/v1`;
  const ask = async (path) => (await (await fetch(`${api}/${path}`)).json()).data;
  const members = 'count(count by (instance) ({cluster_name="config"}))';
  const count = async () => (await ask(`query?query=${members}`)).result[0]?.value[1];
  await expect.poll(count, PATIENTLY).toBe('3');
  expect((await ask('rules')).groups[0].rules.length).toBeGreaterThan(10);

  const folder = /^The files: +(.*)/m.exec(output)[1];
  const backups = () => readdirSync(`${folder}/backups`).filter((it) => it.endsWith('.backup'));
  await expect.poll(backups, PATIENTLY).toHaveLength(3);

  child.kill('SIGINT');
  expect(await once(child, 'exit')).toEqual([0, null]);
  expect(existsSync(folder)).toBe(false);
});

test('the deployment names the Debian package of a missing program', () => {
  const { status, stderr } = spawnSync(process.execPath, MAIN, {
    env: { PATH: '/none' },
    encoding: 'utf8',
  });
  expect(stderr).toMatch(/apt install .*openssl/);
  expect(status).toBe(1);
});
