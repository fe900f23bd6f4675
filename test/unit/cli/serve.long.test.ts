import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bundle } from '../../support/bundle.ts';
import { freeAddress, tempFolder } from '../../support/front-door/members.ts';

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
    const [, line = ''] = /npx coxswain serve (.*)/.exec(advice) ?? [];
    const second = await serve([...line.split(' '), '--json'], { COXSWAIN_HTTP: http });
    expect(JSON.parse(second.welcome)).toEqual({ url: url[1] });
    expect(await run(...get)).toBe('true\n');
    expect(await second.stop('SIGINT')).toBe(0);
  }, 60_000);

  it('asks for a folder if it has none', async () => {
    await expect(run('serve')).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--data ./data'),
    });
  });
});
