import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bundle } from '../../support/bundle.ts';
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
    expect(advice).toMatch(/COXSWAIN_SITE.*COXSWAIN_DEVICES.*revoke/s);
    const [, line = ''] = /npx coxswain serve (.*)/.exec(advice) ?? [];
    const second = await serve([...line.split(' '), '--json'], { COXSWAIN_HTTP: http });
    expect(JSON.parse(second.welcome)).toEqual({ url: url[1] });
    expect(await run(...get)).toBe('true\n');
    expect(await second.stop('SIGINT')).toBe(0);
  }, 60_000);

  it('runs the shell lines of the guide, and shows values only if it is told to', async () => {
    const guide = readFileSync(new URL('../../../docs/guide/commands.md', import.meta.url), 'utf8');
    const blocks = [...guide.matchAll(/```sh\n([^`]*)```/g)].map(([, block = '']) => block);
    const [first = '', ...lines] = blocks.join('').trim().split('\n');
    const [cwd, http, address] = [tempFolder(), await freeAddress(), await freeAddress()];
    const env = {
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
      await fetch(`http://${http}/v1/keys/flags/beta`).then((answer) => answer.text());
      const answer = await fetch(`http://${http}/inspector/keys.json?namespace=flags`);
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

  it('makes a token for --edit only if it has none, and otherwise hints at that flag', async () => {
    const http = await freeAddress();
    const args = ['--data', tempFolder(), '--http', http];
    const env = { COXSWAIN_MEMBERS: `a=${await freeAddress()}` };
    const statusWith = async (token) => {
      const headers = token ? { authorization: `Bearer ${token}` } : {};
      return (await fetch(`http://${http}/v1/token`, { headers })).status;
    };
    const plain = await serve(args, env);
    expect(plain.welcome).toMatch(/add --edit/);
    await plain.stop('SIGTERM');

    const first = await serve([...args, '--edit'], env);
    const [, token] = /export COXSWAIN_TOKEN=(\w+)/.exec(first.welcome) ?? [];
    await expect.poll(() => statusWith(token), { timeout: 20_000 }).toBe(200);
    expect(await statusWith('')).toBe(401);
    await first.stop('SIGTERM');

    const second = await serve([...args, '--json'], { ...env, COXSWAIN_EDIT: 'true' });
    const { token: next } = JSON.parse(second.welcome);
    await expect.poll(() => statusWith(next), { timeout: 20_000 }).toBe(200);
    expect(await statusWith(token)).toBe(401);
    await second.stop('SIGTERM');

    const given = await serve([...args, '--edit'], { ...env, COXSWAIN_TOKEN: token });
    await expect.poll(() => statusWith(token), { timeout: 20_000 }).toBe(200);
    expect(given.welcome).not.toMatch(new RegExp(`${token}|COXSWAIN_TOKEN=`));
  }, 90_000);

  it('asks for a folder if it has none', async () => {
    await expect(run('serve')).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--data ./data'),
    });
  });
});
