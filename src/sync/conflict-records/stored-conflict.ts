// The conflict record: both sides, their common ancestor, the decision and its author.
import type { Conflict, Resolution } from '../../conflicts/index.ts';
import { MsgpackReader, MsgpackWriter } from '../../encoding/msgpack/index.ts';
import { decodeVersion, type KvClient, type KvVersion, type ValueCodec } from '../../kv/index.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import { hashOf, stemsOf, withSuffix } from './derived-name.ts';

/** A conflict in a `ConflictStore`. */
export interface StoredConflict<V> {
  /**
   * The key and the site of the source. A key that leaves no room for the site is shortened. The
   * next conflict with that site about the key takes over the id: see `isSuperseded`.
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
  /** False if the conflict is open, or if the result surely has every change of both sides. */
  readonly hasLoser: boolean;
  /**
   * The fields about which the default resolver had to guess, as JSON Pointers such as `/a/b`.
   * Compare them with both sides. An empty pointer stands for more fields than the record can list.
   */
  readonly guesses: readonly string[];
  /**
   * The record has an id of its own, and cannot be resolved again: a later conflict has taken over
   * the usual id, or another site has decided this one. Its loser stays readable.
   */
  readonly isSuperseded: boolean;
  /** The name of the site that has decided it. Undefined for this site. */
  readonly decidedIn?: string | undefined;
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
  /** Set only in a superseded record, which was written after its decision. */
  readonly decidedAt?: number | undefined;
  /** The result has every change of both sides, so the record may be replaced. */
  readonly isLossless?: boolean | undefined;
  /** The conflict is open because the resolver failed, and not because it chose to defer. */
  readonly isFailed?: boolean | undefined;
  readonly guesses?: readonly string[] | undefined;
  /** The names of the sites through which the record has come. The first one has decided. */
  readonly via?: readonly string[] | undefined;
}

/** The author of a decision between equal contents. */
export const EQUAL_CONTENTS = 'equal-contents';
/** The author of the records in which a device keeps what its restored hub has lost. */
export const RESTORE = 'restore';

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

/**
 * Chooses the id for a conflict with `source`, given the current records about its key. A split
 * renames the source inside a record, but the record keeps its id. The former site's next conflict
 * must not take that id over, because it does not supersede that source.
 */
export function chooseConflictId(
  source: Version<unknown>,
  records: readonly StoredConflict<unknown>[],
): string {
  const { site } = source.stamp.dot;
  const earlier = records.find(({ conflict }) => conflict.source.stamp.dot.site === site);
  if (earlier !== undefined) return earlier.id;
  const taken = new Set(records.map(({ id }) => id));
  let id = conflictIdOf(source);
  for (let count = 2; taken.has(id); count++) id = withSuffix(source.key, ` ${site}@${count}`);
  return id;
}

/**
 * Returns the id to which a record moves when it is superseded. It ends with no site, so it is not
 * the id of a current record, and it lacks the prefixes below, so no decision has to read it. Every
 * site derives the same id from the two sides, whose dots a split may rename.
 */
export function supersededIdOf({ key, source, target }: Conflict<unknown>): string {
  const sides = [source, target].map(({ checksum, stamp }) => stamp.hlc + checksum);
  return withSuffix(key, `# ${hashOf(sides.sort().join())}`);
}

/** The ids of a key's current conflicts begin with one of these. Those of other keys may, too. */
export function conflictPrefixesOf(key: string): readonly string[] {
  return stemsOf(key).map((stem) => `${stem} `);
}

/** True if a key may have a conflict, or had one until recently. */
export function hasConflictAbout(log: SiteLog, namespace: string, key: string): boolean {
  return conflictPrefixesOf(key).some((prefix) => {
    for (const record of log.behind(conflictsOf(namespace), prefix))
      return record.key.startsWith(prefix);
    return false;
  });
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
  record: ConflictRecord,
  codec: ValueCodec<V>,
): StoredConflict<V> {
  const { by, conflict, decidedAt, guesses = [], openedAt = createdAt, outcome, reason } = record;
  const isOpen = isOpenOutcome(outcome);
  return {
    id,
    conflict: decodeConflict(conflict, codec),
    isOpen,
    outcome,
    by,
    reason,
    hasLoser: !isOpen && record.isLossless !== true,
    guesses,
    isSuperseded: decidedAt !== undefined,
    ...(record.via && { decidedIn: record.via[0] }),
    openedAt,
    decidedAt: decidedAt ?? createdAt,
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

/** The record under its superseded id. */
export function supersededRecord<V>(
  stored: StoredConflict<V>,
  codec: ValueCodec<V>,
): ConflictRecord {
  const { by, conflict, decidedAt, guesses, openedAt, outcome, reason } = stored;
  const encoded = (side: Version<V>): Version => {
    return {
      ...side,
      content: side.content === undefined ? undefined : codec.encode(side.content),
    };
  };
  const { base, source, target } = conflict;
  const sides = { source: encoded(source), target: encoded(target), base: base && encoded(base) };
  return { conflict: { ...conflict, ...sides }, outcome, by, reason, openedAt, decidedAt, guesses };
}
