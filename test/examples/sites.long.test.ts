// The twelfth example: two sites as two processes, which are cut off from each other, and killed.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('12-two-sites', 'site');

/** The tables that show each key at both sites, as lists of `[key, at eu, at us]`. */
function tablesIn(stdout) {
  const tables = stdout.matchAll(/^ +key +at eu +at us\n([\s\S]*?)\n(?: +ok|$)/gm);
  return [...tables].map(([, rows]) => rows.split('\n').map((row) => row.trim().split(/ {2,}/)));
}

test('two sites that were cut off end with the same keys, and lose no edit', async () => {
  const { stdout } = await runExample();
  const [connected, cutOff, again, afterKill] = tablesIn(stdout);
  expect(cutOff.some(([, atEu, atUs]) => atEu !== atUs)).toBe(true);
  for (const table of [connected, again, afterKill]) {
    expect(table.map(([key, atEu]) => [key, atEu])).toEqual(
      table.map(([key, , atUs]) => [key, atUs]),
    );
  }
  expect(afterKill.map(([key]) => key)).toEqual([
    'bread',
    'coffee',
    'milk',
    'notice',
    'sugar',
    'tea',
  ]);
  expect(afterKill.at(-1)?.[1]).toBe('{"price":5,"stock":7}');
  expect(stdout).toMatch(/notice +"Closed on Monday" +"Sale on Friday"/);
  expect(stdout).toContain('ok  each edit is the current value, or is kept in the record');
  expect(stdout).toMatch(/curl -H 'authorization: Bearer \w+' 'http:.*\/sync\/pull\?after=0'/);
  expect(stdout).toMatch(/\{ "key": "tea", "value": \{"price":5,"stock":7\}/);
});
