import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { MsgpackReader, MsgpackWriter } from '../../../../src/encoding/msgpack/index.ts';

/** As members up to 0.1 have it. */
const earlier = new Packr({ useRecords: false, copyBuffers: true, moreTypes: false });
const [reader, writer] = [new MsgpackReader(), new MsgpackWriter()];

function travel(value: unknown): unknown {
  return reader.read(Uint8Array.from(writer.write(value)));
}

const MARK = '\uFEFF';

describe('MessagePack', () => {
  it.each([1, 4, 12, 13, 31, 32, 63, 64, 65, 255, 256, 5000, 65_535, 70_000])(
    'reads back a string of %i units, with a byte order mark at its start or elsewhere',
    (length) => {
      for (const filler of ['x', 'é', '語']) {
        const rest = filler.repeat(length - 1);
        for (const text of [MARK + rest, rest + MARK, MARK.repeat(Math.min(length, 100)), rest]) {
          // On its own, as a key, and among others: each takes another path.
          expect(travel(text)).toBe(text);
          expect(travel({ [text]: text })).toStrictEqual({ [text]: text });
          const among = ['a', text, 'y'.repeat(200), text, 'é'];
          expect(travel(among)).toStrictEqual(among);
        }
      }
    },
  );

  it('reads back text of each length, with one letter at any place that is not ASCII', () => {
    const letters = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJ';
    for (let length = 0; length <= letters.length; length++) {
      const text = letters.slice(0, length);
      const texts = [text, ...Array.from(text, (letter) => text.replace(letter, 'é'))];
      expect(travel(texts)).toStrictEqual(texts);
    }
  });

  it('reads back every JSON value, and -0', async () => {
    expect(Object.is(travel(-0), -0)).toBe(true);
    await fc.assert(
      fc.property(fc.json({ stringUnit: 'binary' }), (json) => {
        const value: unknown = JSON.parse(json);
        if (json.includes('__proto__')) return;
        expect(travel(value)).toStrictEqual(value);
      }),
      { numRuns: 2000 },
    );
  });

  it('reads back an object with more than 65,535 keys, as earlier releases do', () => {
    const many = Object.fromEntries(Array.from({ length: 65_536 }, (_, n) => [`k${n}`, n]));
    expect(travel(many)).toStrictEqual(many);
    expect(earlier.unpack(writer.write(many))).toStrictEqual(many);
    expect(Object.is(earlier.unpack(writer.write([-0]))[0], -0)).toBe(true);
  });

  it('reads no further than its value goes, whatever follows in the same block', () => {
    const value = { key: 'text', list: [1, 300, 70_000, -5, 1.5], bytes: Buffer.of(1, 2) };
    const all = ['before', value, value].map((each) => writer.writeBody(each));
    for (const { at, block, length } of all.slice(1)) {
      expect(reader.readBody(block, at, length)).toEqual(value);
      for (let less = 0; less < length; less++) {
        expect(() => reader.readBody(block, at, less)).toThrow(/cut short/);
      }
      expect(() => reader.readBody(block, at, length + 1)).toThrow(/1 bytes follow/);
    }
  });

  it('reads back a hole in a list as undefined', () => {
    const holes = [1, 2, 3];
    delete holes[1];
    expect(travel(holes)).toStrictEqual([1, undefined, 3]);
  });

  it('writes and reads the same bytes as earlier releases', async () => {
    const number = fc.oneof(
      fc.integer(),
      fc.maxSafeInteger(),
      fc.double().filter((n) => !Object.is(n, -0)),
    );
    const text = fc.oneof(fc.string({ unit: 'grapheme', maxLength: 80 }), fc.string());
    const values = [text, number, fc.boolean(), fc.constantFrom(null, undefined), fc.date()];
    const plain = fc.anything({
      values,
      maxDepth: 4,
      withNullPrototype: true,
      key: text.filter((key) => key !== '__proto__' && key !== 'toJSON' && key !== 'constructor'),
    });
    await fc.assert(
      fc.property(plain, fc.uint8Array({ maxLength: 300 }), (value, bytes) => {
        const both = { value, bytes };
        const written = Uint8Array.from(earlier.pack(both));
        expect(Uint8Array.from(writer.write(both))).toStrictEqual(written);
        expect(reader.read(written)).toStrictEqual(earlier.unpack(written));
      }),
      { numRuns: 2000 },
    );
  });

  it.each([
    ['dates', [-62_135_596_800_000, -1, 0, 1, 999, 1000, 4_294_967_296_000, 8.64e15]],
    ['a date that is none', [Number.NaN]],
  ])('writes and reads %s like earlier releases', (_, times) => {
    for (const time of times) {
      const date = new Date(time);
      expect(travel(date)).toStrictEqual(date);
      expect(Buffer.compare(writer.write(date), earlier.pack(date))).toBe(0);
    }
  });

  it('reads forms of numbers that only other writers use', () => {
    const { buffer } = new Uint8Array(9);
    new DataView(buffer).setUint8(0, 0xcf);
    new DataView(buffer).setBigUint64(1, 2n ** 63n);
    expect(reader.read(new Uint8Array(buffer))).toBe(2n ** 63n);
    new DataView(buffer).setUint8(0, 0xd3);
    expect(reader.read(new Uint8Array(buffer))).toBe(-(2n ** 63n));
    expect(reader.read(Uint8Array.of(0xca, 0x3f, 0xc0, 0, 0))).toBe(1.5);
  });

  it('accepts plain values from another realm, but not instances of its classes', () => {
    const made: unknown = runInNewContext(
      '({ list: [1, { deep: true }], at: new Date(5), bytes: Uint8Array.of(1, 2) })',
    );
    const here = { list: [1, { deep: true }], at: new Date(5), bytes: Uint8Array.of(1, 2) };
    expect(travel(made)).toStrictEqual(here);
    for (const source of ['new Map()', 'new (class Point {})()', 'Object.create({ a: 1 })']) {
      expect(() => writer.write(runInNewContext(source))).toThrow(TypeError);
    }
  });

  it('writes a value whose getter uses the same writer', () => {
    const inner = { text: 'inner' };
    const outer = {
      first: 'x'.repeat(40),
      get nested() {
        return travel(inner);
      },
      last: 'y'.repeat(40),
    };
    expect(travel(outer)).toStrictEqual({ ...outer });
  });

  it('works after a value that was refused, and after one that was damaged', () => {
    expect(() => writer.write({ text: 'x'.repeat(50_000), bad: 5n })).toThrow(TypeError);
    expect(() => reader.read(Uint8Array.of(0x92, 1))).toThrow('cut short');
    expect(travel({ n: 1 })).toStrictEqual({ n: 1 });
  });

  it('allocates only what the bytes can fill, and refuses values nested too deeply', () => {
    expect(() => reader.read(Uint8Array.of(0xdd, 0xff, 0xff, 0xff, 0xff))).toThrow('cut short');
    expect(() => reader.read(Uint8Array.of(0xdf, 0xff, 0xff, 0xff, 0xff))).toThrow('cut short');
    expect(() => reader.read(new Uint8Array(100_000).fill(0x91))).toThrow(RangeError);
  });
});
