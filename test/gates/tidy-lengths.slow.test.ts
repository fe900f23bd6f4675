import { describe, expect, it } from 'vitest';
import { checkLengths, FUNCTION_LINES_MAX, LINE_CHARACTERS_MAX } from '../../tools/tidy/lengths.ts';
import type { Files } from '../support/gates/temp-package.ts';
import { places, writeTree } from '../support/gates/temp-tree.ts';

function placesIn(files: Files): readonly string[] {
  return places(checkLengths(writeTree(files)));
}

function lines(count: number, text = '//'): readonly string[] {
  return Array.from({ length: count }, () => text);
}

function functionOf(count: number): readonly string[] {
  return [
    '/** Not counted. */',
    'export function long(): void {',
    ...lines(count - 2, '  void 0;'),
    '}',
  ];
}

describe('limits on length', () => {
  it.each(['src/raft', 'tools/x', 'examples/01-x', 'bench', 'test/unit'])(
    'hold in %s',
    (folder) => {
      const path = `${folder}/a.ts`;
      const width = '/'.repeat(LINE_CHARACTERS_MAX);
      expect(placesIn({ [path]: [width, ...lines(600)] })).toEqual([]);
      expect(placesIn({ [path]: [`${width}/`] })).toEqual([`${path}:1 line-length`]);
    },
  );

  it.each(['src/raft', 'tools/x', 'examples/01-x', 'bench'])(
    'of functions count in %s',
    (folder) => {
      const path = `${folder}/a.ts`;
      expect(placesIn({ [path]: functionOf(FUNCTION_LINES_MAX) })).toEqual([]);
      expect(placesIn({ [path]: functionOf(FUNCTION_LINES_MAX + 1) })).toEqual([
        `${path}:2 function-length`,
      ]);
    },
  );

  it.each([
    ['a method', 'class A { run(): void {', '} }'],
    ['a constructor', 'class A { constructor() {', '} }'],
    ['an arrow function', 'const a = () => {', '};'],
    ['a getter', 'const a = { get b() {', 'return 1; } };'],
  ])('of %s count', (_, open, close) => {
    const path = 'src/raft/a.ts';
    expect(placesIn({ [path]: [open, ...lines(FUNCTION_LINES_MAX - 2), close] })).toEqual([]);
    expect(placesIn({ [path]: [open, ...lines(FUNCTION_LINES_MAX - 1), close] })).toEqual([
      `${path}:1 function-length`,
    ]);
  });

  it('of a function is lifted by a comment that gives the reason', () => {
    const [, ...long] = functionOf(FUNCTION_LINES_MAX + 1);
    const placesWith = (comment) => placesIn({ 'src/raft/a.ts': [comment, ...long] });
    expect(placesWith('// Long, because it only wires the parts of a node.')).toEqual([]);
    expect(placesWith('// Long.')).toHaveLength(1);
  });

  it('of functions are free in tests, where a describe holds the whole file', () => {
    expect(placesIn({ 'test/a.test.ts': functionOf(FUNCTION_LINES_MAX + 1) })).toEqual([]);
  });
});
