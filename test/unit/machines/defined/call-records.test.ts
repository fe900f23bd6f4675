// The records of idempotency keys are found by a hash, which different keys may share.
import { expect, test } from 'vitest';
import { CallRecords } from '../../../../src/machines/effects/call-records.ts';
import { RETURNED } from '../../../../src/machines/envelopes/envelopes.ts';
import { foldValue } from '../../../../src/machines/values/fold-value.ts';

function collidingKeys() {
  const byHash = new Map<number, string>();
  for (let at = 0; ; at++) {
    const key = Math.imul(at, 0x2545f491).toString(36);
    const other = byHash.get(foldValue(0, key));
    if (other !== undefined) return [other, key] as const;
    byHash.set(foldValue(0, key), key);
  }
}

const keys = collidingKeys();

test.each([
  [10, 20, [undefined, 1]],
  [20, 10, [0, undefined]],
])('two keys with one hash expire each in its time, at %i and %i', (first, second, left) => {
  const records = new CallRecords();
  const values = () => keys.map((key) => records.find(key)?.value);
  for (const [at, key] of keys.entries())
    records.add([key, 0], [first, second][at], [RETURNED, at]);
  expect(values()).toEqual([0, 1]);
  records.expire(10);
  expect(values()).toEqual(left);
  for (const key of keys) records.add([key, 0], 30, [RETURNED, key]);
  expect([values(), records.size]).toEqual([keys, 2]);
  records.expire(30);
  expect([values(), records.size]).toEqual([[undefined, undefined], 0]);
});
