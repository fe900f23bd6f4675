import { type Conflict, decide, resolvers, type ThreeWayJsonOptions } from 'coxswain/conflicts';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Contents, conflictOf } from '../../support/conflicts/conflicts.ts';
import { check } from '../../support/versions/runs.ts';

const { acceptTarget, custom, keepBoth, lastWriterWins, threeWayJson } = resolvers;
const BY_ID: ThreeWayJsonOptions = { arrays: { keyBy: 'id' } };
const SETS: ThreeWayJsonOptions = { arrays: 'set' };

/** The merged value, or why there is none. */
function merge(contents: Contents<unknown>, options: ThreeWayJsonOptions = {}): unknown {
  const decision = decide(threeWayJson(options), conflictOf(contents));
  if (decision.type === 'merged') return decision.value;
  return decision.type === 'passed' ? decision.reason : decision.type;
}

describe('threeWayJson', () => {
  it.each<[string, Contents<unknown>, unknown]>([
    [
      'combines fields that only one side has changed',
      { base: { a: 1, b: 1 }, source: { a: 2, b: 1 }, target: { a: 1, b: 3, c: 3 } },
      { a: 2, b: 3, c: 3 },
    ],
    [
      'merges nested objects',
      { base: { a: { b: 1 } }, source: { a: { b: 1, c: 2 } }, target: { a: { b: 3 } } },
      { a: { b: 3, c: 2 } },
    ],
    [
      'removes what one side has removed',
      { base: { a: 1, b: 1 }, source: { a: 1 }, target: { a: 2, b: 1 } },
      { a: 2 },
    ],
    [
      'takes a field whose type only one side has changed',
      { base: { a: 1 }, source: { a: [1] }, target: { a: 1, b: 2 } },
      { a: [1], b: 2 },
    ],
    [
      'passes when both sides have changed a field',
      { base: { a: { b: 1 } }, source: { a: { b: 2 } }, target: { a: { b: 3 } } },
      'overlap at /a/b',
    ],
    [
      'passes when one side has changed a field that the other has removed',
      { base: { a: 1 }, source: {}, target: { a: 2 } },
      'overlap at /a',
    ],
    [
      'passes when both sides have changed the type of a field',
      { base: { a: 1 }, source: { a: [1] }, target: { a: '1' } },
      'overlap at /a',
    ],
    [
      'passes when one side has changed a key that the other has deleted',
      { base: { a: 1 }, source: undefined, target: { a: 2 } },
      'overlap at /',
    ],
    [
      'deletes a key that one side has deleted and the other left unchanged',
      { base: { a: 1 }, source: undefined, target: { a: 1 } },
      undefined,
    ],
    [
      'passes when both sides have changed a list',
      { base: [1], source: [1, 2], target: [3] },
      'overlap at /',
    ],
    // A two-way merge could not tell a removed field from a new one.
    ['passes without a base', { source: { a: 1 }, target: { b: 1 } }, 'no-base'],
  ])('%s', (_title, contents, expected) => {
    expect(merge(contents)).toEqual(expected);
  });

  it.each<[string, ThreeWayJsonOptions, Contents<unknown>, unknown]>([
    [
      'as sets',
      SETS,
      { base: [1, 2, { a: 1, b: 1 }], source: [2, { b: 1, a: 1 }, 4], target: [3, 1, 2] },
      [3, 2, 4],
    ],
    [
      'item by item',
      BY_ID,
      {
        base: [{ id: 1, a: 1 }, { id: 2 }, { id: 3 }],
        source: [{ id: 1, a: 2 }, { id: 3 }, { id: 5 }],
        target: [{ id: 4 }, { id: 1, a: 1, b: 2 }, { id: 2 }],
      },
      [{ id: 4 }, { id: 1, a: 2, b: 2 }, { id: 5 }],
    ],
    [
      'not at all if an item has no key',
      BY_ID,
      { base: [], source: [{ id: 1 }], target: [{ name: 1 }] },
      'overlap at /',
    ],
    [
      'not at all if two items have the same key',
      BY_ID,
      { base: [], source: [{ id: 1 }], target: [{ id: 2 }, { id: 2, a: 1 }] },
      'overlap at /',
    ],
  ])('merges lists %s', (_title, options, contents, expected) => {
    expect(merge(contents, options)).toEqual(expected);
  });

  it('asks `onOverlap` about the overlapping part only, and merges the rest', () => {
    const contents = {
      base: { a: 1, b: { c: 1 }, d: 1 },
      source: { a: 2, b: { c: 2 }, d: 1 },
      target: { a: 1, b: { c: 3 }, d: 4 },
    };
    const seen: Conflict<unknown>[] = [];
    const sum = custom<unknown>(
      'sum',
      (part) => {
        seen.push(part);
        return { type: 'merged', value: Number(part.source.content) + Number(part.target.content) };
      },
      { deterministic: true },
    );
    expect(merge(contents, { onOverlap: sum })).toEqual({ a: 2, b: { c: 5 }, d: 4 });
    expect(seen).toMatchObject([
      { path: ['b', 'c'], base: { content: 1 }, source: { content: 2 } },
    ]);
    const value = (c: number) => ({ a: 2, b: { c }, d: 4 });
    expect(merge(contents, { onOverlap: lastWriterWins() })).toEqual(value(2));
    expect(merge(contents, { onOverlap: acceptTarget() })).toEqual(value(3));
    expect(merge(contents, { onOverlap: keepBoth() })).toBe('overlap at /b/c');
  });

  it('works with fields named like properties of every object, such as constructor', () => {
    const parse = (text: string): unknown => JSON.parse(text);
    const merged = merge({
      base: parse('{"constructor":1}'),
      source: parse('{"constructor":1,"__proto__":{"admin":true}}'),
      target: parse('{"constructor":1,"toString":2}'),
    });
    expect(JSON.stringify(merged)).toBe(
      '{"constructor":1,"toString":2,"__proto__":{"admin":true}}',
    );
    expect((merged as { admin?: boolean }).admin).toBeUndefined();
    expect(merge({ base: {}, source: parse('{"__proto__":1}'), target: { a: 1 } })).toEqual(
      parse('{"__proto__":1,"a":1}'),
    );
  });
});

describe('a three-way merge, for any values', () => {
  const key = fc.constantFrom('id', 'a', 'b', '__proto__', 'constructor');
  const { value } = fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(null, 0, 1, 'a'),
      fc.array(tie('value'), { maxLength: 3 }),
      fc.dictionary(key, tie('value'), { maxKeys: 3 }),
    ),
  }));
  const options = fc.constantFrom<ThreeWayJsonOptions>({}, SETS, BY_ID);

  it('takes changes that one side has made, or both in the same way', async () => {
    await check(fc.tuple(value, value, options), ([base, changed, options]) => {
      expect(merge({ base, source: changed, target: base }, options)).toEqual(changed);
      expect(merge({ base, source: base, target: changed }, options)).toEqual(changed);
      expect(merge({ base, source: changed, target: changed }, options)).toEqual(changed);
    });
  });

  it('merges everything if overlaps are decided, without changing its inputs', async () => {
    const sides = fc.record({ base: value, source: value, target: value });
    await check(fc.tuple(sides, options), ([sides, options]) => {
      const before = JSON.stringify(sides);
      const decided = { ...options, onOverlap: lastWriterWins() };
      const { type } = decide(threeWayJson(decided), conflictOf(sides));
      expect(type).toBe('merged');
      expect(JSON.stringify(sides)).toBe(before);
    });
  });

  it('keeps the fields that either side has added', async () => {
    await check(fc.tuple(value, value, value), ([a, b, c]) => {
      const merged = merge({ base: { c }, source: { c, a }, target: { c, b } });
      expect(merged).toEqual({ a, b, c });
    });
  });
});
