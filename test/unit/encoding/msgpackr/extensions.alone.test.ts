// Extensions of msgpackr stay for the life of the process.
import { msgpackr } from 'coxswain';
import { addExtension } from 'msgpackr/pack';
import { expect, test } from 'vitest';

const codec = msgpackr();
const again = (value) => codec.decode(Uint8Array.from(codec.encode(value)));
class Money {}

test.each([
  ['Date', new Date(5), { Class: Date, type: 1, write: String, read: (text) => new Date(text) }],
  ['Float32Array', Float32Array.of(1), { Class: Float32Array, write: (all) => [...all] }],
  ['Buffer', Buffer.of(7), { Class: Buffer, type: 2, write: String, read: String }],
  ['BigInt', -(2n ** 70n), { Class: Money, type: 66, write: () => 1, read: () => new Money() }],
])("a %s is refused once the host's msgpackr extension would change it", (name, value, added) => {
  expect(again({ value })).toEqual({ value });
  addExtension(added);
  expect(() => codec.encode({ value })).toThrow(new RegExp(`contains a ${name}.*addExtension`));
  expect(again([new Map([[1, 2n]]), Int8Array.of(1)])).toEqual([
    new Map([[1, 2n]]),
    Int8Array.of(1),
  ]);
});

test("a msgpackr extension of the host's that keeps values is accepted", () => {
  addExtension({ Class: Set, type: 3, write: (set) => [...set], read: (all) => new Set(all) });
  expect(again(new Set(['a']))).toEqual(new Set(['a']));
});
