// Converts values to bytes and back.
import { CoxswainError } from '../../errors.ts';
import { wrongArgument } from '../../lib/check-arguments.ts';
import { encodeUtf8 } from '../../lib/encodings.ts';
import { withoutData } from '../../lib/error-helpers.ts';
import { parseWithBigInts } from '../../lib/json-numbers.ts';
import type { JsonValue, Version } from '../../versions/index.ts';
import { orderedJson } from '../../versions/internal.ts';
import { JsonWriter } from './json-writer.ts';

const writer = new JsonWriter();

/** Converts the values of a `KvClient` to bytes and back. */
export interface ValueCodec<V> {
  /**
   * Is stored with each value. A value of another type is not decoded. Without it, all values are.
   */
  readonly contentType?: string;
  encode(value: V): Uint8Array;
  decode(bytes: Uint8Array): V;
  /**
   * True: the result of `decode` contains no view of `bytes`. Otherwise even long contents are
   * copied for each watcher, so that none can change what others receive.
   */
  readonly returnsCopies?: boolean;
}

/**
 * Stores values as canonical JSON: equal values have equal bytes and the same checksum, whatever
 * the order of their fields. Throws ERR_INVALID_OPTION for a value that JSON cannot hold, such as a
 * Date. An integer that would lose digits as a number, such as a 64-bit ID from another language,
 * is read as a bigint, and is written back with all its digits.
 */
export function jsonValues<V>(): ValueCodec<V> {
  return {
    contentType: 'application/json',
    returnsCopies: true,
    encode: (value) => {
      // A version whose content is undefined deletes the key.
      if (value === undefined) throw wrongArgument('value', value, 'values that JSON can hold');
      return writer.write(value as JsonValue);
    },
    decode: ({ buffer, byteLength, byteOffset }) => {
      return parseWithBigInts(Buffer.from(buffer, byteOffset, byteLength).toString()) as V;
    },
  };
}

/**
 * Like `jsonValues`, but keeps the order of an object's fields. Values that differ only in that
 * order get different bytes and checksums, so two sites that write them have a conflict.
 */
export function orderedJsonValues<V>(): ValueCodec<V> {
  return { ...jsonValues<V>(), encode: (value) => encodeUtf8(orderedJson(value as JsonValue)) };
}

/** Stores bytes as they are, and reads values of all types as bytes. */
export function byteValues(): ValueCodec<Uint8Array> {
  return { encode: (value) => value, decode: (bytes) => bytes };
}

/**
 * A version from a list, a history or a watch.
 *
 * @category Main API
 */
export interface KvVersion<V> extends Version<V> {
  /**
   * ERR_VERSION_RECORD if the content could not be decoded. `content` is undefined then, although
   * the key exists and `deleted` is false.
   */
  readonly error?: CoxswainError;
}

/**
 * Returns a decoding error in the version, so that one bad value does not hide the others.
 *
 * @internal
 */
export function decodeAmongOthers<V>(version: Version, codec: ValueCodec<V>): KvVersion<V> {
  try {
    return decodeVersion(version, codec);
  } catch (error) {
    if (!(error instanceof CoxswainError)) throw error;
    return { ...version, content: undefined, error };
  }
}

/**
 * Decodes the content of a version. Throws ERR_VERSION_RECORD when it has another type or cannot be
 * decoded.
 */
export function decodeVersion<V>(version: Version, codec: ValueCodec<V>): Version<V> {
  return { ...version, content: decodeContent(version, codec) };
}

/** Like `decodeVersion`, but returns the content alone. */
export function decodeContent<V>(version: Version, codec: ValueCodec<V>): V | undefined {
  const { content, contentType } = version;
  if (content === undefined) return undefined;
  const wanted = codec.contentType;
  if (wanted !== undefined && contentType !== undefined && wanted !== contentType) {
    throw undecoded(version, `its type is ${contentType}, not ${wanted}`);
  }
  try {
    return codec.decode(content);
  } catch (thrown) {
    const { original, text } = withoutData(thrown);
    const isNoJson = wanted === 'application/json' && thrown instanceof SyntaxError;
    const why = thrown instanceof CoxswainError ? text : `the codec refuses it: ${text}`;
    throw undecoded(version, isNoJson ? 'it is not JSON' : why, original);
  }
}

function undecoded(
  { key, namespace, version }: Version,
  why: string,
  original?: unknown,
): CoxswainError {
  const message = `version ${version} of ${namespace}/${key} cannot be decoded: ${why}`;
  return new CoxswainError('ERR_VERSION_RECORD', message, { original });
}
