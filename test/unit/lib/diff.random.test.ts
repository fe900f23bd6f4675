import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { diffLines } from '../../../src/lib/diff.ts';
import { jsonLines } from '../../../src/lib/json-lines.ts';

const without = (mark: string, lines: ReturnType<typeof diffLines>) =>
  lines.filter(([own]) => own !== mark).map(([, text]) => text);

test('a diff contains both texts, also when they are too long to compare', async () => {
  const lines = fc.array(fc.constantFrom('a', 'b', 'c'));
  const long = (name: string) => Array.from({ length: 3000 }, (_, at) => name + at);
  const property = fc.property(lines, lines, (before, after) => {
    const diff = diffLines(before, after);
    expect([without('+', diff), without('-', diff)]).toEqual([before, after]);
  });
  await fc.assert(property, { examples: [[long('a'), long('b')]] });
});

test('a diff marks only the lines that have changed', () => {
  const diff = diffLines([...'abcde'], [...'xbcye']);
  expect(diff.flat().join('')).toBe('-a+x b c-d+y e');
});

test('a diff of a long text marks only its 50 edited lines', () => {
  const before = Array.from({ length: 5000 }, (_, at) => `line ${at}`);
  const after = before.map((line, at) => (at % 100 === 0 ? `${line}!` : line));
  expect(without(' ', diffLines(before, after))).toHaveLength(100);
});

test('JSON is indented like JSON.stringify does it, and keeps long numbers', async () => {
  const property = fc.property(fc.jsonValue({ maxDepth: 4 }), (value) => {
    expect(jsonLines(JSON.stringify(value)).join('\n')).toBe(JSON.stringify(value, undefined, 2));
  });
  await fc.assert(property);
  expect(jsonLines('[1795292668348461057]')[1]).toBe('  1795292668348461057');
});
