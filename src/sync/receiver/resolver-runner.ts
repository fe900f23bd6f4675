// Asks the receiver's resolver about conflicts, and turns its answers into writes. A resolver that
// fails leaves the conflict open.
import {
  type Conflict,
  type ConflictResolver,
  type Decision,
  decide,
  type Side,
  threeWayJson,
} from '../../conflicts/index.ts';
import { isEqual, newerSide, sideOfEqual } from '../../conflicts/internal.ts';
import type { Clock } from '../../contracts/index.ts';
import { byteValues, decodeVersion, type ValueCodec, type Write } from '../../kv/index.ts';
import { withoutData } from '../../lib/error-helpers.ts';
import type { Version } from '../../versions/index.ts';
import { writesOfResolver } from '../conflict-records/decided-writes.ts';
import { type ConflictRecord, decodeConflict } from '../conflict-records/stored-conflict.ts';
import { askResolver } from './ask-resolver.ts';

export interface RunnerOptions<V> {
  readonly codec: ValueCodec<V>;
  readonly resolver: ConflictResolver<V>;
  /** Decides if the codec cannot decode one of the sides. Without it, the conflict stays open. */
  readonly resolverOfBytes?: ConflictResolver<Uint8Array> | undefined;
  readonly resolverTimeoutMs: number;
  readonly clock: Pick<Clock, 'after'>;
}

export interface DecisionWrites
  extends Pick<ConflictRecord, 'guesses' | 'isFailed' | 'isLossless'> {
  readonly decision: Decision<unknown>;
  readonly writes: readonly Write[];
}

export class ResolverRunner<V> {
  readonly #options: RunnerOptions<V>;

  constructor(options: RunnerOptions<V>) {
    this.#options = options;
  }

  async resolve(raw: Conflict<Uint8Array>): Promise<DecisionWrites> {
    const { codec, resolver, resolverOfBytes } = this.#options;
    let conflict: Conflict<V>;
    try {
      conflict = decodeConflict(raw, codec);
    } catch (error) {
      if (resolverOfBytes === undefined) return undecided(resolver.name, error);
      return this.#run(resolverOfBytes, raw, raw, byteValues());
    }
    return this.#run(resolver, raw, conflict, codec);
  }

  sideOfEqual(remote: Version, local: Version): Side {
    const { codec, resolver } = this.#options;
    try {
      return sideOfEqual(resolver, decodeVersion(remote, codec), decodeVersion(local, codec));
    } catch {
      return newerSide({ source: remote, target: local });
    }
  }

  /** Says what the resolver would make of two equal contents, unless it would keep that content. */
  async objectionToEqual(raw: Conflict<Uint8Array>): Promise<string | undefined> {
    const { codec, resolver } = this.#options;
    const { decision, writes } = await this.resolve(raw);
    if ('reason' in decision && writes.length === 0) {
      return `${resolver.name} would have left the conflict open: ${decision.reason}`;
    }
    if (decision.type !== 'merged') return undefined;
    const { content } = decodeVersion(raw.target, codec);
    const kept = content === undefined ? undefined : codec.encode(content);
    const merged = writes[0]?.content;
    const isSame = [kept, raw.target.content].some((bytes) => {
      return bytes && merged ? Buffer.compare(bytes, merged) === 0 : bytes === merged;
    });
    return isSame ? undefined : `${resolver.name} would have merged them to another value`;
  }

  /**
   * If the resolver fails, or returns a value that cannot be encoded, the conflict stays open, for
   * a person or a later decision.
   */
  async #run<T>(
    resolver: ConflictResolver<T>,
    raw: Conflict<Uint8Array>,
    conflict: Conflict<T>,
    codec: ValueCodec<T>,
  ): Promise<DecisionWrites> {
    const { clock, resolverTimeoutMs } = this.#options;
    try {
      const decision = await askResolver(resolver, conflict, resolverTimeoutMs, clock);
      const isLossless = decision.type === 'merged' && hasAllChanges(conflict, decision.value);
      return { ...decided(raw, decision, codec), isLossless };
    } catch (error) {
      return undecided(resolver.name, error);
    }
  }
}

export function decided<T>(
  conflict: Conflict<Uint8Array>,
  decision: Decision<T>,
  codec: ValueCodec<T>,
): DecisionWrites {
  return { decision, writes: writesOfResolver(conflict, decision, codec) };
}

export function undecided(by: string, error: unknown): DecisionWrites {
  // A message may end within a character, and no record can hold that.
  const reason = Buffer.from(withoutData(error).text).toString();
  return { decision: { type: 'deferred', by, reason }, writes: [], isFailed: true };
}

/** True if the two sides have changed different parts, and `value` has exactly these changes. */
function hasAllChanges<T>(conflict: Conflict<T>, value: T | undefined): boolean {
  if (conflict.isBaseExact !== true) return false;
  // A deletion that loses is a loser, even if the ancestor is a deletion too.
  if (value !== undefined && (conflict.source.deleted || conflict.target.deleted)) return false;
  try {
    const plain = decide(threeWayJson<T>(), conflict);
    return plain.type === 'merged' && isEqual(plain.value, value);
  } catch {
    return false;
  }
}
