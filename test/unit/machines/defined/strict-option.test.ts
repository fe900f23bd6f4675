// The option `strict` of `defineMachine`, and how later versions inherit it.
import { expect, test } from 'vitest';
import { defineMachine, partsOf } from '../../../../src/index.ts';
import { DEFINITION } from '../../../../src/machines/defined/check-definition.ts';

const parts = { state: () => ({ rows: new Map() }), commands: {} };
const Strict = defineMachine({ ...parts, strict: true });

test.each([
  ['the option', { strict: true, constraints: { rows: () => true } }, true],
  ['a strict previous', { previous: Strict }, true],
  ['the parts of a strict machine', { ...partsOf(Strict), previous: 1 }, true],
  ['transactional alone', { transactional: true }, false],
  ['an opt-out', { previous: Strict, strict: false, transactional: true }, false],
])('%s decides whether a transactional machine is strict', (_, options, strict) => {
  const definition = defineMachine({ ...parts, ...options })[DEFINITION];
  expect(definition).toMatchObject({ strict, transactional: true });
});

test('a strict machine cannot log commands', () => {
  expect(() => defineMachine({ ...parts, strict: true, transactional: false })).toThrow(
    'a strict machine is transactional',
  );
});
