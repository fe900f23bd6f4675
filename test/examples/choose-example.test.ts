import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { chooseExample, nameOf } from '../../tools/example/choose-example.ts';

const EXAMPLES = new URL('../../examples/', import.meta.url);
const folders = readdirSync(EXAMPLES).filter((name) => /^\d/.test(name));

test.each([
  [[], '01-memory-cluster', []],
  [['--members', '5'], '01-memory-cluster', ['--members', '5']],
  [['two-sites', '--stay'], '12-two-sites', ['--stay']],
  [['2', '100'], '02-test-your-own-machine', ['100']],
  [['examples/20-job-queue/'], '20-job-queue', []],
])('npm run example -- %j runs %s', (typed, folder, args) => {
  expect(chooseExample(folders, typed)).toEqual({ folder, args });
});

test.each(['sites', '99', ''])('the name %j is not taken for another example', (typed) => {
  expect(chooseExample(folders, [typed])).toBeUndefined();
});

test('the list of examples has the command for each of them', () => {
  const page = readFileSync(new URL('README.md', EXAMPLES), 'utf8');
  const commands = folders.slice(1).map((folder) => `\`npm run example -- ${nameOf(folder)}\``);
  expect(commands.filter((command) => !page.includes(command))).toEqual([]);
});
