// msgpackr's `addExtension` applies to every `Packr` in the process. If the host shares this copy
// of msgpackr and extends a built-in class, values of that class may be decoded as something else.
import { inspect } from 'node:util';
import type { Packr as Packer } from 'msgpackr';
import { ownView } from './own-view.ts';

/** The name of a class whose encoding an extension can replace, or `BigInt` beyond 64 bits. */
export type ExtensibleClass = string;

/** True if a sample of this class is still decoded as it was. */
export function survives(packer: Packer, name: ExtensibleClass): boolean {
  const [sample, start] = sampleOf(name);
  const bytes = packer.pack(sample);
  if (start?.every((byte, at) => bytes[at] === byte) === true) return true;
  try {
    // Unlike `isDeepStrictEqual`, this ignores the realm of a class.
    return inspect(packer.unpack(bytes)) === inspect(sample);
  } catch {
    return false;
  }
}

/** Returns a value, and how its bytes start if no extension applies to it. */
function sampleOf(name: ExtensibleClass): readonly [unknown, (readonly number[])?] {
  // An extension with the code 66 replaces only the decoder of these.
  if (name === 'BigInt') return [2n ** 64n];
  if (name === 'Date') return [new Date(1), [0xd7, 0xff]];
  if (name === 'Set') return [new Set([1]), [0xd4, 0x73]];
  if (name === 'Buffer') return [Buffer.of(1), [0xc4, 1, 1]];
  const bytes = new Uint8Array(8).fill(1);
  const sample = name === 'ArrayBuffer' ? bytes.buffer : ownView(bytes, name);
  return [sample, [0xc7, 9, 0x74]];
}
