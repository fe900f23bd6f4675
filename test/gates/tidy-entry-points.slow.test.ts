import { expect, test } from 'vitest';
import { checkEntryPoints } from '../../tools/tidy/entry-points.ts';
import { writeTree } from '../support/gates/temp-tree.ts';

const API = "export { Api } from './api.ts';";
const OLD = "export { old } from './internal.ts';";
const CLEAN = {
  'package.json': JSON.stringify({ exports: { './kv': {} } }),
  'test/released/905ca93-names.txt': ['./kv Api get', './kv old'],
  'src/kv/api.ts': ['export class Api {}', '/** @internal */', 'export const hidden = 1;'],
  'src/kv/internal.ts': "export { fresh, old } from './parts.ts';",
  'src/kv/index.ts': [API, OLD.replace('old', '/** @deprecated */ old')],
  'src/sync/user.ts': "import { old } from '../kv/internal.ts';",
};
const messagesWith = (files) =>
  checkEntryPoints(writeTree({ ...CLEAN, ...files })).map(({ message }) => message);

test('an entry point may keep a released internal name that is deprecated', () => {
  expect(messagesWith({})).toEqual([]);
});

test.each([
  [["export { /** @deprecated */ fresh } from './internal.ts';"], /^fresh is internal/],
  [["export { hidden } from './api.ts';"], /^hidden is internal/],
  [['/** @internal */', "export { other } from './parts.ts';"], /^other is internal/],
  [['/** @deprecated */', OLD], /^deprecate old/],
])('an entry point is refused for the lines %j', (lines, words) => {
  expect(messagesWith({ 'src/kv/index.ts': [API, ...lines] })).toEqual([
    expect.stringMatching(words),
  ]);
});

test('the library does not import a deprecated name from an entry point', () => {
  const user = { 'src/sync/user.ts': "import { Api, old } from '../kv/index.ts';" };
  expect(messagesWith(user)).toEqual(['import old from internal.ts']);
});
