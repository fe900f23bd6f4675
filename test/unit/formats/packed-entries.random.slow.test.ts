import { rawCodec } from 'coxswain';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { LogEntry } from '../../../src/contracts/index.ts';
import { CopyRoom, encodeAnew } from '../../../src/formats/encode-anew.ts';
import { PackedEntries } from '../../../src/formats/entries/packed-entries.ts';
import { placeEntry } from '../../../src/formats/entries/sized-entry.ts';
import { decodeEntries, encodeEntries } from '../../../src/formats/frames/entries.ts';
import { ByteReader, SlabAllocator } from '../../../src/lib/bytes.ts';
import { ownEntry } from '../../support/formats/own-entry.ts';

function plain({ body, index, kind, term, timeMs }: LogEntry): object {
  return { index, term, timeMs, kind, body: [...body] };
}

function overTheWire(entries: readonly LogEntry[]): readonly LogEntry[] {
  const [first, last] = [entries[0], entries.at(-1)];
  if (first === undefined || last === undefined) return [];
  const reader = new ByteReader(encodeEntries(entries, new SlabAllocator()));
  const range = { from: first.index, until: last.index + 1, prevTerm: 0, term: 9 };
  const read = decodeEntries(reader, range);
  reader.end();
  return read;
}

/** `alone` has a block of its own; `after-gap` follows a body that never entered the log. */
const append = fc.record({
  type: fc.constantFrom('next', 'next', 'next', 'after-gap', 'alone', 'received'),
  size: fc.nat(5),
  timeMs: fc.constantFrom(1, 1, 1, 2),
});
const cut = fc.record({ type: fc.constantFrom('truncate', 'drop'), part: fc.nat(100) });

it('packed entries behave as an array does, in memory and over the wire', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(append, append, append, cut), { maxLength: 50 }), (actions) => {
      const room = new CopyRoom();
      const bodyOf = (bytes: Uint8Array) => encodeAnew(rawCodec.command, bytes, room);
      const packed = new PackedEntries(1);
      let naive: LogEntry[] = [];
      let first = 1;
      for (const [step, action] of actions.entries()) {
        const next = first + naive.length;
        if ('part' in action) {
          const from = first + Math.floor((action.part / 100) * naive.length);
          if (action.type === 'drop') first = from;
          if (action.type === 'drop') packed.drop(from);
          else packed.truncate(from);
          naive = naive.filter(({ index }) => (action.type === 'drop') === index >= from);
        } else {
          const bytes = new Uint8Array(action.size).fill(step + 1);
          const run = { term: 3, timeMs: action.timeMs, kind: 'command' } as const;
          if (action.type === 'after-gap') bodyOf(Uint8Array.of(99));
          const own = placeEntry(next, run, bodyOf(bytes));
          const lone = ownEntry(next, run, bytes);
          const [received] = overTheWire([own]);
          const entry = action.type === 'alone' ? lone : own;
          packed.append(action.type === 'received' ? (received ?? own) : entry);
          naive.push({ index: next, ...run, body: bytes });
        }
        const until = first + naive.length;
        const all = packed.slice(first, until);
        expect([packed.first, packed.next]).toEqual([first, until]);
        expect(all.map(plain)).toEqual(naive.map(plain));
        expect(overTheWire(all).map(plain)).toEqual(naive.map(plain));
        expect(naive.map(({ index }) => packed.sizeOf(index))).toEqual(
          naive.map(({ body }) => body.length),
        );
        expect([packed.get(first - 1), packed.get(until)]).toEqual([undefined, undefined]);
      }
    }),
    { numRuns: 200 },
  );
});

it('many entries that share a block are found, cut and freed as those of an array', async () => {
  const sizes = fc.array(fc.nat(300), { minLength: 1, maxLength: 70 });
  const cases = fc.tuple(sizes, fc.nat(69), fc.nat(69), fc.nat(9000), fc.constantFrom(0, 200));
  await fc.assert(
    fc.property(cases, ([sizes, kept, begin, bytes, extra]) => {
      const room = new CopyRoom();
      const packed = new PackedEntries(1);
      const run = { term: 3, timeMs: 1, kind: 'command' } as const;
      const add = (size: number) => {
        const body = encodeAnew(rawCodec.command, new Uint8Array(size).fill(size), room);
        packed.append(placeEntry(packed.next, run, body));
      };
      for (const size of sizes) add(size);
      packed.truncate(kept + 1);
      add(7);
      const naive = [...sizes.slice(0, kept), 7].map((size, at) => ({ index: at + 1, size }));
      const last = naive.length;
      const found = naive.map(({ index }) => packed.get(index));
      expect(found.map((entry) => entry?.body)).toEqual(
        naive.map(({ size }) => Buffer.alloc(size, size & 255)),
      );
      expect(packed.slice(begin + 1, last + 1)).toEqual(found.slice(begin));

      const until = Math.min(begin + 1, last);
      let [first, freed] = [1, 0];
      for (; freed < bytes && first < until; first++)
        freed += (naive[first - 1]?.size ?? 0) + extra;
      expect(packed.free(bytes, extra, until)).toBe(freed);
      expect([packed.first, packed.next]).toEqual([first, last + 1]);
      expect(packed.slice(first, last + 1)).toEqual(found.slice(first - 1));
    }),
    { numRuns: 100 },
  );
});
