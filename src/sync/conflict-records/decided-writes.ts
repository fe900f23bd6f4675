// Turns a decision about a conflict into writes. The copy of a decision for `both` is made in
// `copy-keys.ts`.
//
// A resolver's choice keeps the write that won. Two sites with the same resolver then agree without
// another message. A person's choice is a new write: two people may choose differently, and the
// later choice is newer than both.
import type { Conflict, Decision } from '../../conflicts/index.ts';
import { newerSide, restoreNumbers } from '../../conflicts/internal.ts';
import type { KeyName, ValueCodec, Write } from '../../kv/index.ts';
import type { Version } from '../../versions/index.ts';

export interface Decided<V> {
  readonly conflict: Conflict<Uint8Array>;
  readonly decision: Decision<V>;
  /** See `Received.seen`. */
  readonly seen: number;
}

/**
 * Returns the writes for a resolver's decision. The winner keeps its identity (its dot), so other
 * sites can choose the same write.
 */
export function writesOfResolver<V>(
  conflict: Conflict<Uint8Array>,
  decision: Decision<V>,
  codec: ValueCodec<V>,
): readonly Write[] {
  const { type } = decision;
  if (type === 'deferred' || type === 'passed') return [];
  const take = type === 'both' ? newerSide(conflict) : type;
  const received = { version: conflict.source, take, seen: conflict.target.revision };
  const content = decision.type === 'merged' ? contentOf(decision.value, codec, conflict) : {};
  return [{ ...nameOf(conflict), ...content, received }];
}

/**
 * The writes for a person's decision: a new version, which is newer than any choice of a resolver.
 */
export function writesOfPerson<V>(decided: Decided<V>, codec: ValueCodec<V>): readonly Write[] {
  const { conflict, decision, seen } = decided;
  const write = (content: Partial<Write>): Write => ({
    ...nameOf(conflict),
    ...content,
    received: { version: conflict.source, take: 'merged', seen },
  });
  switch (decision.type) {
    case 'source':
    case 'target':
      return [write(contentOfSide(conflict[decision.type]))];
    case 'merged':
      return [write(contentOf(decision.value, codec, conflict))];
    case 'both':
      return [write(contentOfSide(conflict[newerSide(conflict)]))];
    default:
      return [];
  }
}

function contentOf<V>(
  value: V | undefined,
  codec: ValueCodec<V>,
  conflict: Conflict<Uint8Array>,
): Partial<Write> {
  if (value === undefined) return {};
  const { contentType } = codec;
  const encoded = codec.encode(value);
  // Bytes that a resolver has put together itself are exact already.
  const isBytes = (value as unknown) === encoded;
  const content = isBytes ? encoded : restoreNumbers({ content: encoded, contentType }, conflict);
  return contentOfSide({ content, contentType });
}

function contentOfSide({
  content,
  contentType,
}: Pick<Version, 'content' | 'contentType'>): Partial<Write> {
  if (content === undefined) return {};
  return contentType === undefined ? { content } : { content, contentType };
}

function nameOf({ key, namespace }: Conflict<unknown>): KeyName {
  return { namespace, key };
}
