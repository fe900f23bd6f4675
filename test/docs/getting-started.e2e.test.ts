// The program and the commands of "Getting started" do what the page says. Only the ports differ.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { bundle } from '../support/bundle.ts';
import { start } from '../support/cli.ts';
import { readPage } from '../support/docs/pages.ts';
import { OWN_HOME } from '../support/http/own-token.ts';
import { freeAddress } from '../support/open-cluster/members.ts';

const PORTS = ['7400', '7401', '7402', '7480', '7481', '7482'];
const free = await Promise.all(PORTS.map(freeAddress));
const text = await readPage('docs/guide/getting-started.md');
const page = text
  .replaceAll('\\\n', '')
  .replace(/127\.0\.0\.1:(\d+)/g, (_, port) => free[PORTS.indexOf(port)]);
const folder = mkdtempSync(join(tmpdir(), 'coxswain-start-'));
writeFileSync(join(folder, 'app.ts'), /```js\n([\s\S]*?)```/.exec(page)[1]);
const app = join(await bundle(['app.ts'], folder), 'app.mjs');
const until = (check) => vi.waitFor(check, { timeout: 60_000, interval: 20 });

function launch(line, members) {
  const given = [...line.matchAll(/(COXSWAIN_\w+)=(\S+)/g)].map(([, ...pair]) => pair);
  const env = {
    ...OWN_HOME,
    ...Object.fromEntries(given),
    ...(members && { COXSWAIN_MEMBERS: members }),
  };
  const child = spawn(process.execPath, [app], { cwd: folder, env });
  const run = { child, output: '', ended: once(child, 'exit') };
  child.stdout.setEncoding('utf8').on('data', (text) => {
    run.output += text;
  });
  child.stderr.resume();
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await run.ended;
  });
  return run;
}

const ticketsOf = ({ output }) => [...output.matchAll(/ticket (\d+)/g)].map(([, n]) => Number(n));

test('one process grows to three and a worker, which go on without their leader', async () => {
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const command = (...args) => start([...args, '--url', `http://${free[3]}`]).ended;
  const [alone, ...others] = page.match(/^COXSWAIN_.* node app\.mjs$/gm);
  const first = launch(alone, `a=${free[0]}`);
  await until(() => expect(first.output).toContain('ticket 1, beta is undefined'));
  await command('set', 'flags/beta', 'true');
  await until(() => expect(first.output).toContain('beta is true'));
  first.child.kill('SIGINT');
  expect(await first.ended).toEqual([0, null]);

  const [, members] = /COXSWAIN_MEMBERS=(\S+)/.exec(page);
  const all = others.map((line) => launch(line, line.includes('URLS') ? undefined : members));
  const leader = await until(async () => {
    const { out: stdout } = await command('members');
    expect(stdout.match(/voter|leader/g)?.sort()).toEqual(['leader', 'voter', 'voter']);
    return all['abc'.indexOf(/^(\w) .* leader$/m.exec(stdout)[1])];
  });
  leader.child.kill('SIGKILL');
  await leader.ended;
  const last = Math.max(...[first, ...all].flatMap(ticketsOf));
  for (const run of all.filter((each) => each !== leader)) {
    await until(() => expect(ticketsOf(run).at(-1)).toBeGreaterThan(last + all.length));
    expect(run.output).not.toContain('undefined');
  }
  const tickets = [first, ...all].flatMap(ticketsOf);
  expect(new Set(tickets).size).toBe(tickets.length);
});
