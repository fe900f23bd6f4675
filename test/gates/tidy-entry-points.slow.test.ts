import { expect, test } from 'vitest';
import { checkEntryPoints } from '../../tools/tidy/entry-points.ts';
import { writeTree } from '../support/gates/temp-tree.ts';

const API = "export { Api } from './api.ts';";
const CLEAN = {
  'package.json': JSON.stringify({ exports: { './kv': {} } }),
  'src/kv/api.ts': ['export class Api {}', '/** @internal */', 'export const hidden = 1;'],
  'src/kv/internal.ts': "export { fresh, old } from './parts.ts';",
  'src/kv/index.ts': [API],
  'src/sync/user.ts': "import { old } from '../kv/internal.ts';",
};
const messagesWith = (files) =>
  checkEntryPoints(writeTree({ ...CLEAN, ...files })).map(({ message }) => message);

test('an entry point that exports only the API passes, beside a file of internal names', () => {
  expect(messagesWith({})).toEqual([]);
});

test.each([
  [["export { fresh } from './internal.ts';"], /^fresh is internal/],
  [["export { hidden } from './api.ts';"], /^hidden is internal/],
  [['/** @internal */', "export { other } from './parts.ts';"], /^other is internal/],
])('an entry point is refused for the lines %j', (lines, words) => {
  expect(messagesWith({ 'src/kv/index.ts': [API, ...lines] })).toEqual([
    expect.stringMatching(words),
  ]);
});
