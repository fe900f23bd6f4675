// Messages are complete however the bytes are split, and no claimed length allocates memory.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MessageReader, writeHeader } from '../../../../src/encoding/framing/index.ts';
import { joinBytes } from '../../../../src/lib/bytes.ts';
import { messageOf } from '../../../../src/tcp/messages.ts';

const MAX_BYTES = 5000;

/** For each message in `pieces`: its kind, and the first byte and the length of its body. */
function read(pieces: readonly Uint8Array[]): string[] {
  const texts = readFrom(pieces, false);
  expect(readFrom(pieces, true), 'the same from a known member').toEqual(texts);
  return texts;
}

function readFrom(pieces: readonly Uint8Array[], isKnown: boolean): string[] {
  const reader = new MessageReader(MAX_BYTES);
  reader.isKnown = isKnown;
  const bodies: Uint8Array[] = [];
  for (const piece of pieces) {
    reader.push(
      Uint8Array.from(piece),
      (kind, body) => bodies.push(Uint8Array.of(kind, ...body)) > 0,
    );
  }
  return bodies.map((body) => `${body[0]} ${body[1]} ${body.length - 1}`);
}

const messages = [1, 0, MAX_BYTES, 2, 700].map((bytes, at) =>
  messageOf('frame', new Uint8Array(bytes).fill(at)),
);
const stream = joinBytes(messages);
const whole = ['6 0 1', '6 undefined 0', `6 2 ${MAX_BYTES}`, '6 3 2', '6 4 700'];

test('messages are complete wherever the bytes were split', async () => {
  expect(read([stream])).toEqual(whole);
  expect(read(Array.from(stream, (byte) => Uint8Array.of(byte)))).toEqual(whole);
  for (let cut = 0; cut <= stream.length; cut += 1) {
    if (cut > 20 && cut < stream.length - 720 && cut % 97 !== 0) continue;
    expect(read([stream.subarray(0, cut), stream.subarray(cut)])).toEqual(whole);
  }
  await fc.assert(
    fc.property(fc.array(fc.nat(stream.length), { maxLength: 9 }), (cuts) => {
      const ends = [0, ...cuts.sort((x, y) => x - y), stream.length];
      expect(read(ends.map((end, at) => stream.subarray(ends[at - 1] ?? 0, end)))).toEqual(whole);
    }),
  );
});

test.each([
  [0, 'an empty message'],
  [MAX_BYTES + 2, `${MAX_BYTES + 1} bytes; at most`],
  [2 ** 31, `${2 ** 31 - 1} bytes; at most`],
  [2 ** 32 - 1, `${2 ** 32 - 2} bytes; at most`],
])(
  'a message with the length %i is refused as soon as its header has arrived',
  (length, reason) => {
    const header = new Uint8Array(5);
    writeHeader(header, 6, length - 1);
    const refusal = expect.objectContaining({
      code: 'ERR_FRAME',
      message: expect.stringContaining(reason),
    });
    expect(() => read([header])).toThrow(refusal);
    expect(() => read(Array.from(header, (byte) => Uint8Array.of(byte)))).toThrow(refusal);
  },
);

test('a long message takes no more memory than the part that has arrived', () => {
  const readers = Array.from({ length: 10 }, () => new MessageReader(2 ** 32 - 2));
  const header = new Uint8Array(100);
  writeHeader(header, 6, 2 ** 32 - 2);
  const { arrayBuffers } = process.memoryUsage();
  // A reader keeps the first part as it is, and makes room only for the second.
  for (const part of [header, new Uint8Array(100)]) {
    for (const reader of readers) reader.push(part, () => true);
  }
  expect(process.memoryUsage().arrayBuffers - arrayBuffers).toBeLessThan(10_000_000);
  expect(readers.every((reader) => reader.isAmidst)).toBe(true);
});
