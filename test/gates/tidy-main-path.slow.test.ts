import { expect, test } from 'vitest';
import { checkMainPath } from '../../tools/tidy/main-path.ts';
import { places, writeTree } from '../support/gates/temp-tree.ts';

function findingsFor(options: string) {
  const call = `defineMachine({ ${options} });`;
  const tree = writeTree({
    'docs/guide/a.md': ['```js', call, '```'],
    'docs/guide/raft-node.md': ['```js', call, '```'],
    'examples/01-x/main.ts': [call],
    'src/a.ts': ['/**', ' * ```ts', ` * ${call}`, ' * ```', ' */'],
    'test/a.test.ts': [call],
  });
  return [...places(checkMainPath(tree))].sort();
}

test.each([
  'state',
  'strict: false',
  'previous: 1',
  'state: () => ({ strict: true })',
  'strict: true, version: 2',
])('tidy refuses a machine with { %s } in code that people copy', (options) => {
  expect(findingsFor(options)).toEqual([
    'docs/guide/a.md:2 main-path',
    'examples/01-x/main.ts:1 main-path',
    'src/a.ts:3 main-path',
  ]);
});

test('tidy accepts a strict machine that names its previous version', () => {
  expect(findingsFor('strict: true, version: 2, previous: 1')).toEqual([]);
  expect(findingsFor('previous: First')).toEqual([]);
});
