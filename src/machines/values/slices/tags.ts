// The encoding of a state in slices, between which the event loop can run. It holds the same values
// as `msgpackr()`, which can only encode and decode a value in one go.
//
// A slice is its length as u32, and whole items. The items are the state in depth-first order. Each
// begins with a tag, and a count is an unsigned LEB128. An object gets the next number when it is
// first met, and later references are `KNOWN` with that number.

export const UNDEFINED = 0;
export const NULL = 1;
export const FALSE = 2;
export const TRUE = 3;
/** A count, and a big-endian double. */
export const WHOLE = 4;
export const FLOAT = 5;
/** A count of bytes follows, and then UTF-8, UTF-16LE, or the signed hex digits of a bigint. */
export const TEXT = 6;
export const WIDE_TEXT = 7;
export const BIGINT = 8;
/** A key like `TEXT` that gets the next number, and a later use of that number. */
export const NEW_NAME = 9;
export const NAME = 10;
export const KNOWN = 11;
/** A count follows, and then that many items. */
export const ARRAY = 12;
export const SET = 13;
/** A count follows, and then that many keys and values. A dictionary has no prototype. */
export const MAP = 14;
export const RECORD = 15;
export const DICTIONARY = 16;
/** An array with holes or named properties: its length, and then like a record. */
export const SPARSE = 17;
/** A double follows. */
export const DATE = 18;
/** The number of its class in `BINARIES` follows, a count of bytes, and the bytes. */
export const BINARY = 19;
/** Stands for the next one of the maps that precede the slices. */
export const LARGE_MAP = 20;
/** The object that follows is a read-only value from a `LargeMap`. */
export const READ_ONLY = 21;

// The first bytes of the frames that precede the slices (../machine-snapshot.ts). The frame of an
// entry begins with its key instead.
export const MAP_BEGINS = 128;
export const DELETIONS = 129;
export const TIMERS = 130;
export const SLICES_BEGIN = 131;
export const OUTBOX = 132;
export const PATCH = 133;
export const POSITION = 134;
export const CALL_RECORDS = 135;
/** Follows `MAP_BEGINS` of a whole map: the definitions of its indexes, as JSON. */
export const INDEXES = 140;

export const BINARIES: readonly string[] = [
  'ArrayBuffer',
  'Buffer',
  'DataView',
  'Int8Array',
  'Uint8Array',
  'Uint8ClampedArray',
  'Int16Array',
  'Uint16Array',
  'Int32Array',
  'Uint32Array',
  'Float32Array',
  'Float64Array',
  'BigInt64Array',
  'BigUint64Array',
];

export const LENGTH_BYTES = 4;
