// The explorer's command line. What it explores is tested in test/unit/explore/.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { explore, scopes } from '../../tools/explore/index.ts';
import { bundle } from '../support/bundle.ts';
import { howMany } from '../support/how-many.ts';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));
const program = join(await bundle(['tools/explore/main.ts']), 'tools/explore/main.mjs');

function command(...words: string[]): Promise<{ stdout: string }> {
  return run('node', [program, ...words], { cwd: root });
}

test('explores a scope up to a bound, and says that it was not whole', async () => {
  const { stdout } = await command('pair', '--states', '2000');
  expect(stdout).toMatch(/^pair: \{"members":2/);
  expect(stdout).toMatch(/ {2}20\d\d states, \d+ transitions, depth \d+/);
  expect(stdout).toContain('not complete: --states was reached');
});

const STATES = howMany(2000, 20_000);

test.each(Object.keys(scopes) as (keyof typeof scopes)[])(
  `the first ${STATES} states of %s break no rule`,
  (name) => {
    const { states, violation } = explore({ ...scopes[name], maxStates: STATES });
    expect(violation).toBeUndefined();
    expect(states).toBeGreaterThanOrEqual(STATES);
  },
);

test.each([
  [['--states', '0'], '--states is 0; accepted: a whole number from 1 to 16000000'],
  [['everything'], 'there is no scope everything'],
  [['--seed', '1'], "Unknown option '--seed'"],
])('refuses %j with what is accepted', async (words, message) => {
  await expect(command(...words)).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
  });
});
