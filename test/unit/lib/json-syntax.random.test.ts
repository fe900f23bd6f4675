import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compactJson, jsonLines } from '../../../src/lib/json-lines.ts';
import { checkJson, lineAt } from '../../../src/lib/json-syntax.ts';
import { howMany } from '../../support/how-many.ts';

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test('the editor accepts exactly the JSON that JSON.parse accepts', async () => {
  const insert = fc.constantFrom('', ...'{}[],:"\\ \n\t\u00a0\ufeff0-.eu/');
  const damaged = fc
    .tuple(fc.json(), fc.nat(), fc.nat(2), insert)
    .map(([json, at, cut, text]) => [...json].toSpliced(at % json.length, cut, text).join(''));
  const agrees = (text: string) => (checkJson(text).fault === undefined) === isJson(text);
  await fc.assert(fc.property(damaged, agrees), { numRuns: howMany(1000, 100_000) });
});

test('indenting JSON and compacting it again changes no character', async () => {
  const isKept = (json: string) => compactJson(jsonLines(json).join('\n')) === json;
  await fc.assert(fc.property(fc.json(), isKept), { numRuns: 200 });
});

test.each([
  ['{\n"a": 1\n"b": 2\n}', 2, /comma/],
  ['{\n"a": 1,\n}', 2, /Remove the comma/],
  ['{\n"a": "b,\n"c": 1\n}', 2, /closing quote/],
  ["{\n\n'a': 1}", 3, /double quotes/],
  ['[\n1,\nTrue]', 3, /Expected a value/],
  ['[\n"C:\\dir"]', 2, /backslash/],
  ['{}\n\n}', 3, /nothing after/],
  ['[\n1\n\n', 2, /comma or \]/],
])('the syntax error in %j is on line %i', (text, line, message) => {
  const { fault } = checkJson(text);
  expect([lineAt(text, fault.at), fault.message]).toEqual([line, expect.stringMatching(message)]);
});

test('a repeated field and a long number are valid JSON, but the editor warns of them', () => {
  const doubtIn = (text: string) => checkJson(text).doubt?.message;
  expect(doubtIn('{"a":1,"b":{"a":2},"a":3}')).toMatch(/^"a" occurs twice/);
  expect(doubtIn('[9007199254740993]')).toMatch(/^9007199254740993 is stored exactly/);
  expect(doubtIn('[{"a":"9007199254740993"},{"a":9007199254740991}]')).toBeUndefined();
});

test('deep nesting and long strings do not overflow the stack of the editor', () => {
  expect(checkJson('['.repeat(50_000) + ']'.repeat(50_000)).fault).toBeUndefined();
  const long = JSON.stringify(['a\n'.repeat(700_000)]);
  expect(compactJson(jsonLines(long).join('\n')) === long).toBe(true);
});
