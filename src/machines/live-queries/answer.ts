// Queries and answers as bytes with a hash. Equal hashes stand for equal values, and each watcher
// decodes its own copy from the shared bytes.
import { createHash } from 'node:crypto';
import { MsgpackReader, MsgpackWriter } from '../../encoding/msgpack/index.ts';

export interface HashedAnswer {
  readonly bytes: Uint8Array;
  readonly hash: string;
}

export interface EncodedQuery extends HashedAnswer {
  readonly query: unknown;
}

/** Stands for the last answer of a watcher that has had none. */
export const NO_HASH = '';

/** 144 bits, in base64. */
const HASH_LENGTH = 24;

const writer = new MsgpackWriter();
const reader = new MsgpackReader();

/** Throws a TypeError or a RangeError for a value that is not plain data. */
export function answerOf(value: unknown): HashedAnswer {
  // The writer's bytes are a view of a long block, which a watch would keep in memory.
  const bytes = new Uint8Array(writer.write(value));
  return { bytes, hash: createHash('sha256').update(bytes).digest('base64').slice(0, HASH_LENGTH) };
}

export function encodeQuery(query: unknown): EncodedQuery {
  return { ...answerOf(query), query };
}

export function decodeAnswer({ bytes }: HashedAnswer): unknown {
  return reader.read(bytes);
}
