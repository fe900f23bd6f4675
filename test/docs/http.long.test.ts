// Every curl line and the Python program in the guide run, and print what their comments say.

import { execFile, spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineMachine } from 'coxswain';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { OWN_TOKEN } from '../support/http/own-token.ts';
import { served } from '../support/http/served.ts';
import { CheckedTotal, served as servedWith } from '../support/open-cluster/hand-written.ts';

const guide = await readFile(new URL('../../docs/reference/http.md', import.meta.url), 'utf8');

/** The environment has no proxy settings, so requests go straight to the test's server. */
function run(program, args, url, cwd) {
  const env = {
    PATH: process.env.PATH,
    URL: url,
    TOKEN: OWN_TOKEN,
    AUTH: `authorization: Bearer ${OWN_TOKEN}`,
  };
  return new Promise((resolve) =>
    execFile(program, args, { env, cwd }, (_, stdout) => resolve(stdout)),
  );
}

const Stock = defineMachine({
  state: () => new Map(),
  commands: {
    add: {
      input: z.object({ item: z.string(), count: z.number() }),
      run(counts, { count, item }) {
        const next = (counts.get(item) ?? 0) + count;
        if (next < 0) throw new Error('not in stock');
        return counts.set(item, next).get(item);
      },
    },
  },
  queries: { count: (counts, item) => counts.get(item) ?? 0 },
});

const isMissing = (program) => spawnSync(program, ['--version']).status !== 0;

test('every curl line in the guide to HTTP prints what its comment says', async ({ skip }) => {
  skip(isMissing('curl'), 'curl is not installed');
  const { url } = await served();
  const withMachines = await servedWith({ stock: Stock, total: CheckedTotal });
  const folder = await mkdtemp(join(tmpdir(), 'curl-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const lines = guide.match(/^curl .*/gm);
  expect(lines.length).toBeGreaterThan(15);
  for (const line of lines) {
    const own = line.includes('/v1/machines') ? withMachines.url : url;
    expect(await run('sh', ['-c', line], own, folder), line).toContain(line.split(' # ')[1]);
  }
  expect((await stat(join(folder, 'backup.bin'))).size).toBeGreaterThan(100);
});

test('the Python program in the guide to HTTP writes, reads and watches', async ({ skip }) => {
  skip(isMissing('python3'), 'Python is not installed');
  const [, program] = /```python\n([\s\S]*?)```/.exec(guide);
  const expected = [...program.matchAll(/ {2}# (.*\n)/g)].map(([, line]) => line).join('');
  expect(await run('python3', ['-c', program], (await served()).url)).toBe(expected);
});
