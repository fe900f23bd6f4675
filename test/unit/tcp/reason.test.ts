import { expect, test } from 'vitest';
import { reasonOf } from '../../../src/lib/error-helpers.ts';

test('the reason names both addresses of a host when both refuse', () => {
  const parts = ['connect ECONNREFUSED ::1:7401', 'connect ECONNREFUSED 127.0.0.1:7401'];
  const cause = new AggregateError(parts.map((text) => new Error(text)));
  expect(reasonOf(cause)).toBe(parts.join(', '));
});

test.each([
  [new Error('no route'), 'no route'],
  [Object.assign(new Error(''), { code: 'EHOSTUNREACH' }), 'EHOSTUNREACH'],
  [new AggregateError([]), 'AggregateError'],
  ['a text', 'a text'],
])('the reason is never empty, whatever was thrown: %s', (cause, reason) => {
  expect(reasonOf(cause)).toBe(reason);
});
