// Turns a decision about a conflict into writes. The write of the key itself comes last.
//
// A resolver's choice keeps the write that won. Two sites with the same resolver then agree without
// another message. A person's choice is a new write: two people may choose differently, and the
// later choice is newer than both.
import { type Conflict, type Decision, newerSide, otherSide } from '../../conflicts/index.ts';
import type { KeyName, Received, ValueCodec, Write } from '../../kv/index.ts';
import { siteNameOf, type Version } from '../../versions/index.ts';
import { withSuffix } from './derived-name.ts';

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
export function writesOfResolver<V>(decided: Decided<V>, codec: ValueCodec<V>): readonly Write[] {
  const { conflict, decision } = decided;
  switch (decision.type) {
    case 'source':
    case 'target':
      return [{ ...nameOf(conflict), received: receivedOf(decided, decision.type) }];
    case 'both':
      return [
        ...copyOfOlder(conflict, codec),
        { ...nameOf(conflict), received: receivedOf(decided, newerSide(conflict)) },
      ];
    default:
      return writesOfPerson(decided, codec);
  }
}

/**
 * The writes for a person's decision: a new version, which is newer than any choice of a resolver.
 */
export function writesOfPerson<V>(decided: Decided<V>, codec: ValueCodec<V>): readonly Write[] {
  const { conflict, decision } = decided;
  const write = (value: V | undefined): Write => ({
    ...nameOf(conflict),
    ...contentOf(value, codec),
    received: receivedOf(decided, 'merged'),
  });
  switch (decision.type) {
    case 'source':
    case 'target':
      return [write(conflict[decision.type].content)];
    case 'merged':
      return [write(decision.value)];
    case 'both':
      return [...copyOfOlder(conflict, codec), write(conflict[newerSide(conflict)].content)];
    default:
      return [];
  }
}

/** Copies the older version to `key~site`, where `site` is the name of the site that wrote it. */
function copyOfOlder<V>(conflict: Conflict<V>, codec: ValueCodec<V>): readonly Write[] {
  const { content, stamp } = conflict[otherSide(newerSide(conflict))];
  if (content === undefined) return [];
  const key = withSuffix(conflict.key, `~${siteNameOf(stamp.dot.site)}`);
  return [{ namespace: conflict.namespace, key, ...contentOf(content, codec) }];
}

function contentOf<V>(value: V | undefined, codec: ValueCodec<V>): Partial<Write> {
  if (value === undefined) return {};
  const { contentType } = codec;
  return { content: codec.encode(value), ...(contentType === undefined ? {} : { contentType }) };
}

function receivedOf<V>({ seen, source }: Decided<V>, take: Received['take']): Received {
  return { version: source, take, seen };
}

function nameOf({ key, namespace }: Conflict<unknown>): KeyName {
  return { namespace, key };
}
