// The codec for values that plain MessagePack cannot hold: maps, sets, bigints, typed arrays and
// shared references.
//
// format u8 · the value, as msgpackr writes it with records and structured cloning.
// In format 1 that is the value itself. In format 2 it contains escapes (escapes.ts).
//
// `msgpackr/pack` does not load msgpackr's native part, but uses it if the host has loaded it.
// Its declarations do not resolve, so the type comes from the main entry point.
import type { Packr as Packer } from 'msgpackr';
import { Packr } from 'msgpackr/pack';
import type { Codec, MachineCodec } from '../../contracts/index.ts';
import { survives } from './check-extensions.ts';
import { type EscapeOptions, escapeValue, UnsupportedValue } from './escape-value.ts';
import { unescapeValue } from './escapes.ts';

const DIRECT = 1;
const ESCAPED = 2;
/** msgpackr's `RESERVE_START_SPACE`, with one byte for the format. */
const RESERVE_ONE_BYTE = 2048 | 1;

const OPTIONS = { moreTypes: true, useBigIntExtension: true, copyBuffers: true, useToJSON: false };
/** Both write the same bytes for a value without shared references, and the first is faster. */
const trees: Packer = /* @__PURE__ */ new Packr({ ...OPTIONS });
const graphs: Packer = /* @__PURE__ */ new Packr({ ...OPTIONS, structuredClone: true });

/**
 * Returns bytes that never change. Equal values with the same order of keys get the same bytes.
 * Throws `UnsupportedValue`, with a path that begins with `root`. A read-only value is decoded as
 * an ordinary one, unless it is refused.
 */
export function encodeValue(value: unknown, root: string, options?: EscapeOptions): Uint8Array {
  const escaped = escapeValue(value, root, options);
  for (const name of escaped.extensible ?? []) {
    if (survives(trees, name)) continue;
    throw new UnsupportedValue(
      `${root} contains a ${name}, which would be changed by an extension that this process has ` +
        "added with msgpackr's addExtension; extend a class of your own instead",
    );
  }
  const bytes = (escaped.hasReferences ? graphs : trees).pack(escaped.value, RESERVE_ONE_BYTE);
  bytes[0] = escaped.hasEscapes ? ESCAPED : DIRECT;
  return bytes;
}

/** Returns a value that shares nothing with `bytes`. */
export function decodeValue(bytes: Uint8Array): unknown {
  const format = bytes[0];
  if (format !== DIRECT && format !== ESCAPED) {
    throw new TypeError(`the bytes have format ${format}; this release reads 1 and 2`);
  }
  // msgpackr sets a property on what it is given, and returns bytes of the same class.
  const value = graphs.unpack(Buffer.from(bytes.buffer, bytes.byteOffset + 1, bytes.length - 1));
  return format === ESCAPED ? unescapeValue(value) : value;
}

/**
 * Encodes values of type `T` with msgpackr: primitives, plain objects, arrays, maps, sets, dates,
 * buffers and typed arrays. Two references to one object remain one object, and cycles are kept.
 *
 * A value is decoded exactly as it was, or `encode` throws a `TypeError` with the path of the part
 * that it refuses: a function, a symbol, a getter, an instance of any other class, or a value that
 * is nested more than 500 levels deep.
 *
 * ```ts
 * import { msgpackr } from 'coxswain';
 *
 * const codec = msgpackr<Map<string, bigint>>();
 * console.log(codec.decode(codec.encode(new Map([['shop', 500n]])))); // Map(1) { 'shop' => 500n }
 * ```
 *
 * @category State machines
 */
export function msgpackr<T>(): Codec<T> {
  return {
    encode: (value) => encodeValue(value, 'value'),
    decode: (bytes) => decodeValue(bytes) as T,
  };
}

/**
 * Encodes commands and results with `msgpackr`. Pass it as `codec` for a machine whose commands or
 * results hold maps, sets or bigints. A machine from `defineMachine` needs no codec.
 *
 * @category State machines
 */
export function msgpackrCodec<C, R>(): MachineCodec<C, R> {
  return { command: msgpackr<C>(), result: msgpackr<R>() };
}
