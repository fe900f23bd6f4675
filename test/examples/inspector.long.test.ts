// The sixteenth example: a page over a live cluster, whose buttons work.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { Report } from '../../src/inspector/messages.ts';
import { readEvents } from '../../src/inspector/page/data/read-events.ts';

const ARGS = ['--import', 'tsx', 'examples/16-inspector/main.ts'];

test('the page shows keys, a machine, a site and alerts, and stops a member', async () => {
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  const env = { ...process.env, PORT: '0', TSX_TSCONFIG_PATH: 'tsconfig.dev.json' };
  const child = spawn('node', ARGS, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text;
  });
  const ended = once(child, 'exit');
  try {
    while (!output.includes('Ctrl+C')) await once(child.stdout, 'data');
    const url = /http:\S+\d\//.exec(output)?.[0] ?? '';
    expect(await (await fetch(url)).text()).toContain('<script type="module" src="page.js">');
    const authorization = `Bearer ${/token\s+(\S{36})/.exec(output)?.[1]}`;
    const { body } = await fetch(`${url}events`, { headers: { authorization } });
    for await (const { data, name } of readEvents(body as ReadableStream<Uint8Array>)) {
      if (name !== 'report') continue;
      const { alerts, cards, sites }: Report = JSON.parse(data);
      const titles = cards?.shown.map(({ title }) => title).join() ?? '';
      // Waits for the first check, whatever its result is.
      if (!titles.includes('us: ')) continue;
      expect(titles).toMatch(/task-\d+: /);
      expect(sites?.shown).toMatchObject([{ peer: 'us' }]);
      expect(alerts?.rules.shown.map((rule) => rule.name)).toContain('sync-lag');
      break;
    }
    const read = async (path: string) =>
      (await fetch(url + path, { headers: { authorization } })).text();
    expect(await read('inspector/')).toContain('page.js');
    expect(await read('v1/keys/flags/new-checkout')).toBe('true');
    expect(await read('v1/machine-data/shop/state?path=orders')).toContain('"customer"');
    const headers = { authorization, origin: new URL(url).origin };
    const press = (action: string) => {
      return fetch(`${url}act?action=${action}&member=a`, { method: 'POST', headers });
    };
    expect((await press('Stop')).status).toBe(204);
    expect((await press('Start')).status).toBe(204);
  } finally {
    child.kill('SIGTERM');
  }
  expect(await ended).toEqual([0, null]);
  expect(output).toMatch(/[1-9]\d* commands were written/);
});
