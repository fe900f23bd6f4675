import { expect, test } from 'vitest';
import { checkOldVersions } from '../../tools/tidy/old-versions.ts';
import { places, writeTree } from '../support/gates/temp-tree.ts';

const OLD = [
  'const a = version >= KV_SINCE.locks;',
  'const a = version < KV_SINCE.keepsLease;',
  'const a = version >= KV_SINCE[rule];',
  'const { locks } = KV_SINCE;',
  "import { KV_SINCE as SINCE } from '../kv/internal.ts';",
  "const a = indexScope()?.supports('ownIndexes');",
  "const a = follows('typedBounds');",
];

test.each(OLD)('tidy refuses %s away from the edge', (line) => {
  const tree = writeTree({ 'src/sync/a.ts': ['//', line], 'src/kv/client/a.ts': [line] });
  expect(places(checkOldVersions(tree)).toSorted()).toEqual([
    'src/kv/client/a.ts:1 old-version',
    'src/sync/a.ts:2 old-version',
  ]);
});

test('tidy accepts old versions where entries are applied, and in tests', () => {
  const tree = writeTree({ 'src/kv/machine/a.ts': OLD, 'test/a.test.ts': OLD });
  expect(checkOldVersions(tree)).toEqual([]);
});

test('tidy accepts a gate anywhere if a member that serves may lack its version', () => {
  const lines = [
    "import { KV_SINCE } from '../kv/internal.ts';",
    'const a = version >= KV_SINCE.erase;',
    "const b = scope.supports('datesAndIds');",
  ];
  expect(checkOldVersions(writeTree({ 'src/sync/a.ts': lines }))).toEqual([]);
});
