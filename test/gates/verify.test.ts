import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { runAll, type Script } from '../../tools/verify/run-all.ts';
import { scriptsOf } from '../../tools/verify/scripts-of.ts';

const script = (name: string, code: number): Script => ({
  name,
  run: async () => ({ code, output: `what ${name} says` }),
});

test('npm run verify fails when one check fails, and still runs those after it', async () => {
  const printed: string[] = [];
  const scripts = [script('a', 0), script('b', 2), script('c', 0)];
  expect(await runAll(scripts, 1, (text) => printed.push(text))).toBe(false);
  expect(printed).toEqual([
    'a: passed\n',
    'b: failed with exit code 2\nwhat b says\n',
    'c: passed\n',
  ]);
});

test('npm run verify passes when every check passes', async () => {
  expect(await runAll([script('a', 0), script('b', 0)], 2, () => undefined)).toBe(true);
});

test.each([
  [0, ['npm run -s build', 'built', 'a', 'b && c']],
  [1, ['npm run -s build', 'built']],
])('checks that read dist wait for one shared build, which ends with %i', async (code, order) => {
  const table = {
    a: { commands: ['a'], readsDist: true },
    b: { commands: ['b', 'c'], readsDist: true },
  };
  const events: string[] = [];
  const checks = scriptsOf(Object.entries(table), async (name) => {
    events.push(name);
    if (!name.endsWith('build')) return { code: 0, output: '' };
    await setImmediate();
    events.push('built');
    return { code, output: '' };
  });
  expect(await runAll(checks, 2, () => undefined)).toBe(code === 0);
  expect(events).toEqual(order);
});
