import { expect, test } from 'vitest';
import { checkTypeNames } from '../../tools/tidy/type-names.ts';
import { places, writeTree } from '../support/gates/temp-tree.ts';

test.each(['interface Place {}', 'export type Place = number;', 'class Place {}'])(
  'tidy refuses a second type of the same name in src: %s',
  (line) => {
    const tree = writeTree({ 'src/a/a.ts': ['interface Place {}'], 'src/b/b.ts': ['//', line] });
    expect(places(checkTypeNames(tree))).toEqual(['src/b/b.ts:2 type-name']);
  },
);

test('tidy accepts the name of a type from src in a test, and for a function', () => {
  const tree = writeTree({
    'src/a/a.ts': ['interface Place {}'],
    'src/b/b.ts': ['function Place() {}'],
    'test/unit/a.ts': ['interface Place {}'],
  });
  expect(checkTypeNames(tree)).toEqual([]);
});
