import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bundle } from '../../support/bundle.ts';
import { fetchSigned, OWN_HOME } from '../../support/http/own-token.ts';
import { freeAddress, tempFolder } from '../../support/open-cluster/members.ts';

const cli = join(await bundle(['src/cli/main.ts']), 'src/cli/main.mjs');
const run = async (...args: string[]) =>
  (await promisify(execFile)(process.execPath, [cli, ...args])).stdout;

async function serve(args: string[], env = {}) {
  const child = spawn(process.execPath, [cli, 'serve', ...args], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [welcome] = await once(child.stdout.setEncoding('utf8'), 'data');
  const stop = async (signal: NodeJS.Signals) => {
    child.kill(signal);
    return (await once(child, 'exit'))[0];
  };
  return { welcome: welcome as string, stop };
}

describe('coxswain serve', () => {
  it('answers the commands that it suggests, and serves a restored backup', async () => {
    const [folder, http, address] = [tempFolder(), await freeAddress(), await freeAddress()];
    const url = ['--url', `http://${http}`];
    const first = await serve(['--data', join(folder, 'a'), '--http', http], {
      COXSWAIN_MEMBERS: `a=${address}`,
    });
    const [set = [], get = []] = [...first.welcome.matchAll(/npx coxswain (.*)/g)].map(
      ([, line = '']) => line.split(' '),
    );
    expect([set.slice(-2), get.slice(-2)]).toEqual([url, url]);
    await run(...set);
    expect(await run(...get)).toBe('true\n');
    await run('backup', join(folder, 'backup'), ...url);
    expect(await first.stop('SIGTERM')).toBe(0);

    const target = ['--data', join(folder, 'b'), '--name', 'second', '--address', address];
    const advice = await run('restore', join(folder, 'backup'), ...target);
    expect(advice).toMatch(/COXSWAIN_SITE.*COXSWAIN_DEVICES.*peers resume/s);
    const [, line = ''] = /npx coxswain serve (.*)/.exec(advice) ?? [];
    const second = await serve([...line.split(' '), '--json'], { COXSWAIN_HTTP: http });
    expect(JSON.parse(second.welcome)).toEqual({ url: url[1] });
    expect(await run(...get)).toBe('true\n');
    expect(await second.stop('SIGINT')).toBe(0);
  }, 60_000);

  it('runs the shell lines of the guide, and shows values only if it is told to', async () => {
    const guide = readFileSync(
      new URL('../../../docs/reference/commands.md', import.meta.url),
      'utf8',
    );
    const blocks = [...guide.matchAll(/```sh\n([^`]*)```/g)].map(([, block = '']) => block);
    const [first = '', ...lines] = blocks.join('').trim().split('\n');
    const [cwd, http, address] = [tempFolder(), await freeAddress(), await freeAddress()];
    const env = {
      ...OWN_HOME,
      COXSWAIN_HTTP: http,
      COXSWAIN_URLS: `http://${http}`,
      COXSWAIN_MEMBERS: `a=${address}`,
    };
    const args = first.replace('npx coxswain serve ', '').replace('./', `${cwd}/`).split(' ');
    const member = await serve(args, env);
    expect(lines.length).toBeGreaterThan(3);
    for (const line of lines) {
      const script = line.replace('npx coxswain', '"$0" "$1"');
      const shell = ['-c', script, process.execPath, cli];
      const { stdout } = await promisify(execFile)('sh', shell, { cwd, env });
      expect(stdout).toContain(line.split(' # ')[1] ?? '');
    }
    const inspect = async () => {
      await fetchSigned(`http://${http}/v1/keys/flags/beta`).then((answer) => answer.text());
      const answer = await fetchSigned(`http://${http}/inspector/keys.json?namespace=flags`);
      return (await answer.json()).items.map(({ key, text }) => [key, text]);
    };
    expect(await inspect()).toEqual([['beta', undefined]]);
    await member.stop('SIGTERM');
    await serve([...args, '--show-values'], env);
    await expect.poll(inspect, { timeout: 20_000 }).toEqual([['beta', 'true']]);
  }, 90_000);

  it('makes scheduled backups from flags and variables, and takes --compression', async () => {
    const [folder, backups, http] = [tempFolder(), tempFolder(), await freeAddress()];
    const flags = ['--backup-folder', backups, '--backup-every-ms', '86400000', '--compression'];
    const member = await serve(['--data', folder, '--http', http, ...flags], {
      COXSWAIN_MEMBERS: `a=${await freeAddress()}`,
      COXSWAIN_BACKUP_KEEP: '7',
    });
    await expect.poll(() => readdirSync(backups).join(), { timeout: 20_000 }).toMatch(/\.backup$/);
    expect(await member.stop('SIGTERM')).toBe(0);
  }, 60_000);

  it('shows no token, but says which command prints the one that it accepts', async () => {
    const http = await freeAddress();
    const env = { COXSWAIN_MEMBERS: `a=${await freeAddress()}` };
    const { welcome } = await serve(['--data', tempFolder(), '--http', http, '--edit'], env);
    const token = (await run('token')).trim();
    const statusWith = async (headers) =>
      (await fetch(`http://${http}/v1/token`, { headers })).status;
    const headers = { authorization: `Bearer ${token}` };
    await expect.poll(() => statusWith(headers), { timeout: 20_000 }).toBe(200);
    expect(await statusWith({})).toBe(401);
    expect(welcome).toContain('npx coxswain token');
    expect(welcome).not.toContain(token);
  }, 90_000);

  it('asks for a folder if it has none', async () => {
    await expect(run('serve')).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--data ./data'),
    });
  });
});
