// The conflict record: both sides, their common ancestor, the decision and its author.
import type { Conflict, Resolution } from '../../conflicts/index.ts';
import { MsgpackReader, MsgpackWriter } from '../../encoding/msgpack/index.ts';
import { decodeVersion, type KvClient, type KvVersion, type ValueCodec } from '../../kv/index.ts';
import type { Version } from '../../versions/index.ts';
import { stemsOf, withSuffix } from './derived-name.ts';

/** A conflict in a `ConflictStore`. */
export interface StoredConflict<V> {
  /**
   * The key and the site of the source. The next conflict with that site about the key replaces it.
   * A key that leaves no room for the site is shortened.
   */
  readonly id: string;
  /**
   * While it is open, the key has the target's value here, and the source is stored only in this
   * record.
   */
  readonly conflict: Conflict<V>;
  readonly isOpen: boolean;
  /** The decision, or `deferred` or `passed` while the conflict is open. */
  readonly outcome: Resolution<V>['type'];
  /** The resolver or person that decided or deferred it. */
  readonly by: string;
  readonly reason: string | undefined;
  /** When it was found and when it was decided, in ms since 1970, by the clock of the log. */
  readonly openedAt: number;
  readonly decidedAt: number;
  /** The revision at which this record was written. It changes with every decision. */
  readonly revision: number;
}

/** The stored content of a record. */
export interface ConflictRecord {
  readonly conflict: Conflict<Uint8Array>;
  readonly outcome: Resolution<unknown>['type'];
  readonly by: string;
  readonly reason?: string | undefined;
  /** Undefined in the first version of a record, whose own time is the time of opening. */
  readonly openedAt?: number | undefined;
}

/** Returns the namespace that holds the conflict records for `namespace`. */
export function conflictsOf(namespace: string): string {
  return withSuffix(namespace, '.conflicts');
}

/**
 * Returns the id of a conflict with this source. It names the key and the site, not the two writes,
 * because the site's next version supersedes the previous one. So there are never more open
 * conflicts than decisions to make.
 */
export function conflictIdOf({ key, stamp }: Version<unknown>): string {
  return withSuffix(key, ` ${stamp.dot.site}`);
}

/** The ids of all conflicts for a key begin with one of these. Ids of other keys may, too. */
export function conflictPrefixesOf(key: string): readonly string[] {
  return stemsOf(key).map((stem) => `${stem} `);
}

/** Lists the records whose ids have one of those prefixes. */
export async function* recordsNear(
  records: KvClient<ConflictRecord>,
  key: string,
): AsyncGenerator<KvVersion<ConflictRecord>, void, undefined> {
  for (const prefix of conflictPrefixesOf(key)) yield* records.list(prefix);
}

export function isOpenOutcome(outcome: ConflictRecord['outcome']): boolean {
  return outcome === 'deferred' || outcome === 'passed';
}

export function conflictRecords(): ValueCodec<ConflictRecord> {
  const reader = new MsgpackReader();
  const writer = new MsgpackWriter();
  return {
    contentType: 'application/msgpack',
    encode: (record) => writer.write(record),
    decode: (bytes) => reader.read(bytes) as ConflictRecord,
  };
}

export function readConflict<V>(
  { createdAt, key: id, revision }: Version<unknown>,
  { by, conflict, openedAt = createdAt, outcome, reason }: ConflictRecord,
  codec: ValueCodec<V>,
): StoredConflict<V> {
  return {
    id,
    conflict: decodeConflict(conflict, codec),
    isOpen: isOpenOutcome(outcome),
    outcome,
    by,
    reason,
    openedAt,
    decidedAt: createdAt,
    revision,
  };
}

/** Throws ERR_VERSION_RECORD when a side does not decode. */
export function decodeConflict<V>(
  conflict: Conflict<Uint8Array>,
  codec: ValueCodec<V>,
): Conflict<V> {
  const { base, source, target } = conflict;
  return {
    ...conflict,
    source: decodeVersion(source, codec),
    target: decodeVersion(target, codec),
    base: base && decodeVersion(base, codec),
  };
}
