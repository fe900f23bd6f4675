import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findUnnameableTypes } from '../../tools/verify/unnameable-types.ts';
import { tempFolder } from '../support/open-cluster/members.ts';

test.each([
  ['Command', ['Command']],
  ['Command, Detail', []],
])('in a package that exports %s, a library cannot spread %j', (names, types) => {
  const root = tempFolder();
  const exports = { '.': { types: './dist/index.d.ts' } };
  mkdirSync(join(root, 'dist'));
  writeFileSync(
    join(root, 'package.json'),
    JSON.stringify({ name: 'parts', type: 'module', exports }),
  );
  writeFileSync(join(root, 'dist/index.d.ts'), `export type { ${names} } from './chunk.js';`);
  writeFileSync(
    join(root, 'dist/chunk.d.ts'),
    `export interface Detail { at: number }
    export type Command<T> = { type: 'a'; value: T } | { type: 'b'; detail?: Detail };`,
  );
  expect(findUnnameableTypes(root).map(({ type }) => type)).toEqual(types);
});
