// The identity record of a recovered store whose first start has not finished.
import { expect, test } from 'vitest';
import { decodeIdentity, encodeIdentity } from '../../src/formats/index.ts';

const STORED =
  '020123456789abcdef000000000000000600000000000000' +
  '0100000000000003e8000000000000000001016100000000';

test('an identity record of format 2 is one of format 1, and says that it is recovering', () => {
  const identity = decodeIdentity(Buffer.from(STORED, 'hex'));
  expect(identity).toMatchObject({ id: 'a', boot: 1, incarnation: 6, isRecovering: true });
  const finished = encodeIdentity({ ...identity, isRecovering: false });
  expect(Buffer.from(finished).toString('hex')).toBe(`01${STORED.slice(2)}`);
});
