// Changes a message between sites, and makes its checksums right again, so that the change reaches
// the code behind them. Most changes replace one field by a value of another type or size.

import { MsgpackReader, MsgpackWriter } from '../../src/encoding/msgpack/index.ts';
import { ByteWriter, joinBytes } from '../../src/lib/bytes.ts';
import type { Checksum } from '../../src/lib/checksum.ts';
import { nextInteger, type Prng } from '../../src/lib/prng.ts';
import { mutate } from './mutate.ts';

/** format u8 · checksum u64. */
const MESSAGE_HEADER = 9;
/** format u8 · flags u8 · length u32 · checksum u64. */
const BLOCK_HEADER = 14;
const BRACE = 0x7b;

export const IN_JSON: readonly unknown[] = [
  undefined,
  null,
  true,
  false,
  0,
  1,
  2,
  -1,
  0.5,
  1000,
  2 ** 31,
  2 ** 53 - 1,
  2 ** 53,
  1e300,
  '',
  'x',
  'eu@1',
  'us@1',
  'ap@1',
  'shop',
  '.sync',
  '__proto__',
  'constructor',
  '\u0000\n',
  'x'.repeat(1401),
  'x'.repeat(5000),
  'ffffffffffffffff',
  'merge',
  'rollback',
  'delete',
  [],
  [null],
  [[]],
  ['x', 1],
  [['a', 'b']],
  {},
  { length: 1 },
  { 'us@1': 2 ** 40 },
];
export const IN_MSGPACK: readonly unknown[] = [
  ...IN_JSON,
  Number.NaN,
  Number.POSITIVE_INFINITY,
  new Date(0),
  new Uint8Array(0),
  new Uint8Array(8),
  new Uint8Array(12).fill(1),
];

export function changeMessage(prng: Prng, bytes: Uint8Array, checksum: Checksum): Uint8Array {
  const isRaw = nextInteger(prng, 0, 8) === 0;
  if (bytes[0] === BRACE) {
    if (isRaw) return mutate(prng, Uint8Array.from(bytes), [bytes], 1);
    const message: unknown = JSON.parse(Buffer.from(bytes).toString());
    changeField(prng, message, () => pick(prng, [...IN_JSON, '\ud800']));
    return Buffer.from(JSON.stringify(message));
  }
  const body = Uint8Array.from(bytes.subarray(MESSAGE_HEADER));
  const changed = isRaw ? mutate(prng, body, [body]) : withOtherField(prng, body, checksum);
  const header = new ByteWriter(new Uint8Array(MESSAGE_HEADER));
  header.u8(bytes[0] ?? 0);
  header.u64(checksum(changed, 0n));
  return joinBytes([header.block(), changed]);
}

function withOtherField(prng: Prng, body: Uint8Array, checksum: Checksum): Uint8Array {
  const message = new MsgpackReader().read(body);
  changeField(prng, message, (old) => {
    const isBytes = old instanceof Uint8Array && nextInteger(prng, 0, 8) > 0;
    return isBytes ? changeBlock(prng, old, checksum) : pick(prng, IN_MSGPACK);
  });
  return Uint8Array.from(new MsgpackWriter().write(message));
}

/** Bytes that are no block of versions are only damaged. */
function changeBlock(prng: Prng, old: Uint8Array, checksum: Checksum): Uint8Array {
  const isBlock = old.length > BLOCK_HEADER && old[0] === 1 && old[1] === 0;
  const block = mutate(prng, old, [old], isBlock ? BLOCK_HEADER : 0);
  if (!isBlock) return block;
  const header = new ByteWriter(block.subarray(2));
  header.u32(block.length - BLOCK_HEADER);
  header.u64(checksum(block.subarray(BLOCK_HEADER), 0n));
  return block;
}

export function changeField(
  prng: Prng,
  message: unknown,
  replace: (old: unknown) => unknown,
): void {
  const fields = fieldsIn(message);
  if (fields.length === 0) return;
  const [holder, name] = pick(prng, fields);
  // Sometimes the value of another field, which has a better chance of being accepted.
  const [other, otherName] = pick(prng, fields);
  const isSwap = nextInteger(prng, 0, 8) === 0;
  const value = isSwap ? Reflect.get(other, otherName) : replace(Reflect.get(holder, name));
  Reflect.set(holder, name, structuredClone(value));
}

/** A block stands for many fields, so it is listed many times. */
function fieldsIn(value: unknown): (readonly [holder: object, name: string])[] {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  return Object.entries(value).flatMap(([name, field]) => {
    const times = field instanceof Uint8Array ? 20 : 1;
    return [...Array.from({ length: times }, () => [value, name] as const), ...fieldsIn(field)];
  });
}

export function pick<T>(prng: Prng, choices: readonly T[]): T {
  return choices[nextInteger(prng, 0, choices.length)] as T;
}
