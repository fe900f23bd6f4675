// Turns a decision about a conflict into writes. The copy of a decision for `both` is made in
// `copy-keys.ts`.
//
// A resolver's choice keeps the write that won. Two sites with the same resolver then agree without
// another message. A person's choice is a new write: two people may choose differently, and the
// later choice is newer than both.
import type { Conflict, Decision } from '../../conflicts/index.ts';
import { newerSide } from '../../conflicts/internal.ts';
import type { KeyName, ValueCodec, Write } from '../../kv/index.ts';
import type { Version } from '../../versions/index.ts';

export interface Decided<V> {
  readonly conflict: Conflict<V>;
  readonly decision: Decision<V>;
  /** The source as it was received. */
  readonly source: Version;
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
  const content = decision.type === 'merged' ? contentOf(decision.value, codec) : {};
  return [{ ...nameOf(conflict), ...content, received }];
}

/**
 * The writes for a person's decision: a new version, which is newer than any choice of a resolver.
 */
export function writesOfPerson<V>(decided: Decided<V>, codec: ValueCodec<V>): readonly Write[] {
  const { conflict, decision, seen, source } = decided;
  const write = (value: V | undefined): Write => ({
    ...nameOf(conflict),
    ...contentOf(value, codec),
    received: { version: source, take: 'merged', seen },
  });
  switch (decision.type) {
    case 'source':
    case 'target':
      return [write(conflict[decision.type].content)];
    case 'merged':
      return [write(decision.value)];
    case 'both':
      return [write(conflict[newerSide(conflict)].content)];
    default:
      return [];
  }
}

function contentOf<V>(value: V | undefined, codec: ValueCodec<V>): Partial<Write> {
  if (value === undefined) return {};
  const { contentType } = codec;
  return { content: codec.encode(value), ...(contentType === undefined ? {} : { contentType }) };
}

function nameOf({ key, namespace }: Conflict<unknown>): KeyName {
  return { namespace, key };
}
