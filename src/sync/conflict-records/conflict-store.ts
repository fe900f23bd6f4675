// Stores the open and resolved conflicts of one namespace, next to its keys.
//
// A resolution is an ordinary write with optimistic concurrency control. It names the revision that
// it was decided for (`seen`), so it is refused, and decided again, if the key has been written
// since. The conflict record is part of the same transaction, so a crash cannot leave one without
// the other.

import { ConflictDetector, type Decision } from '../../conflicts/index.ts';
import type { WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { Interruptible } from '../../host/index.ts';
import {
  byteValues,
  type Condition,
  jsonValues,
  type KeyCondition,
  KvClient,
  type KvClientOptions,
  type KvMachine,
  type KvProposer,
  type KvVersion,
  proposeWrites,
  type ValueCodec,
  type Write,
} from '../../kv/index.ts';
import { BOOLEAN, checkOptions, guard } from '../../lib/check-arguments.ts';
import { textStart } from '../../lib/clip.ts';
import { hasCode } from '../../lib/error-helpers.ts';
import { hasSameContent } from '../../versions/internal.ts';
import { checkClass, checkKey, checkResolve } from '../common/check-calls.ts';
import type { WorkPause } from '../common/work-slices.ts';
import { BaseFinder } from './base-finder.ts';
import { byReference } from './by-reference.ts';
import { ConflictEvictor } from './conflict-evictor.ts';
import { CopyKeys } from './copy-keys.ts';
import { writesOfPerson } from './decided-writes.ts';
import { untilNextSplit, withSplitRecords } from './split-records.ts';
import {
  type ConflictRecord,
  conflictIdOf,
  conflictPrefixesOf,
  conflictRecords,
  conflictsOf,
  isOpenOutcome,
  readConflict,
  recordsNear,
  type StoredConflict,
  supersededIdOf,
  supersededRecord,
} from './stored-conflict.ts';

/** The options of a `ConflictStore`. */
export interface ConflictStoreOptions<V> extends KvClientOptions<V> {
  /**
   * The maximum number of conflicts to keep, open and resolved together. At the limit, resolved
   * ones are evicted: first those that lost nothing, then the oldest. Default 10 000. The records
   * of what a restored hub has lost count neither here nor for `maxConflictBytes`.
   */
  readonly maxConflicts?: number;
  /**
   * The maximum size of all superseded records, in bytes. Beyond it, the oldest are evicted.
   * Default: 64 MiB, or a tenth of the setting `maxBytes` of `machine` if that is less.
   */
  readonly maxConflictBytes?: number;
}

/** The options of `ConflictStore.resolve`. */
export interface ResolveOptions extends WaitOptions {
  /** The reason for the decision, which is recorded in the history. */
  readonly reason?: string | undefined;
}

/** The author, reason and labels that the history records for a write. */
export interface ConflictOrigin {
  readonly by: string;
  readonly reason: string;
  readonly labels?: Readonly<Record<string, string>>;
}

/** A conflict record that has not been written yet. */
export interface RecordedConflict {
  readonly write: Write;
  /** Moves the record that `write` replaces, if that has a loser. Write it in the same command. */
  readonly superseded?: Write | undefined;
  /** Requires that the record which it replaces has not changed since it was read. */
  readonly condition: KeyCondition;
  /** The author and reason of the decision, attached to all writes that carry it out. */
  readonly origin: ConflictOrigin;
}

const DEFAULT_MAX_CONFLICTS = 10_000;
const DEFAULT_MAX_BYTES = 64 * 1024 * 1024;
/** Records that would be longer, in bytes, are stored without the common ancestor. */
const MAX_WITH_BASE = 512 * 1024;

/** The maximum length of an author or reason in the history, in characters. */
const MAX_TEXT = 300;

/**
 * The conflicts of one namespace. Use `resolve` to decide the open ones manually.
 *
 * @example
 * ```ts
 * for await (const stored of receiver.conflicts.list({ isOpen: true })) {
 *   await receiver.conflicts.resolve(stored, { type: 'source', by: 'ada' });
 * }
 * ```
 */
export class ConflictStore<V> {
  readonly #options: ConflictStoreOptions<V>;
  readonly #codec: ValueCodec<V>;
  readonly #namespace: string;
  readonly #records: KvClient<ConflictRecord>;
  readonly #keys: KvClient<Uint8Array>;
  readonly #evictor: ConflictEvictor;

  /**
   * Throws ERR_INVALID_OPTION for an option that is wrong, missing or misspelt. Methods reject with
   * it.
   */
  constructor(options: ConflictStoreOptions<V>) {
    checkClass('ConflictStore', options);
    const proposer = withSplitRecords(byReference(options.proposer));
    this.#options = { ...options, proposer };
    this.#codec = options.codec ?? jsonValues<V>();
    this.#namespace = conflictsOf(options.namespace);
    this.#records = this.#recordsVia(proposer);
    const { by = '', maxConflicts = DEFAULT_MAX_CONFLICTS, namespace } = options;
    this.#keys = new KvClient({ proposer, namespace, codec: byteValues() });
    const maxBytes = () => maxBytesOf(options);
    this.#evictor = new ConflictEvictor({
      proposer,
      namespace,
      by: shortened(by),
      maxConflicts,
      maxBytes,
    });
  }

  /** Undefined if there is no conflict with this id. */
  async get(id: string, wait?: WaitOptions): Promise<StoredConflict<V> | undefined> {
    const stored = await this.#records.get(id, wait);
    return stored?.content && readConflict(stored, stored.content, this.#codec);
  }

  /** Returns the latest conflict about a key with each site. `list` has the superseded ones too. */
  async about(key: string): Promise<readonly StoredConflict<V>[]> {
    checkKey('about', key);
    const found: StoredConflict<V>[] = [];
    for await (const stored of recordsNear(this.#records, key)) {
      if (stored.error !== undefined && isAbout(stored.key, key)) throw stored.error;
      if (stored.content?.conflict.key !== key) continue;
      found.push(readConflict(stored, stored.content, this.#codec));
    }
    return found;
  }

  /**
   * Lists all conflicts, or only the open or the resolved ones. If one cannot be decoded, the list
   * continues with the others, and then fails with ERR_VERSION_RECORD.
   */
  list(
    which: { readonly isOpen?: boolean } = {},
    wait: WaitOptions = {},
  ): AsyncGenerator<StoredConflict<V>, void, undefined> {
    const records = this.#records.list('', wait);
    const conflicts = readConflicts(records, this.#codec, which);
    return new Interruptible(conflicts, () => void records.return());
  }

  /** The number of records with a loser that have been evicted at this site so far. */
  async evicted(): Promise<number> {
    const { counts } = await this.#evictor.evicted();
    return [...counts.values()].reduce((sum, count) => sum + count, 0);
  }

  /**
   * Resolves a conflict. A resolved conflict can be resolved again, with another decision. The
   * decision is a new write, which is newer than both sides at every site. Rejects with
   * ERR_CONDITION when the key or the conflict has changed since `stored` was read: read it again,
   * and decide again.
   */
  async resolve(
    stored: StoredConflict<V>,
    decision: Decision<V>,
    options: ResolveOptions = {},
  ): Promise<void> {
    checkResolve(stored, decision, options);
    const { reason, ...wait } = options;
    const { id, revision } = stored;
    const { by, type: outcome } = decision;
    const proposer = untilNextSplit(this.#options.proposer);
    const record = (await this.#recordsVia(proposer).get(id, wait))?.content;
    if (record === undefined) throw changed(id);
    if (record.decidedAt !== undefined) throw superseded(id);
    // If it is resolved, the key was written just before the record.
    const seen = stored.isOpen ? stored.conflict.target.revision : revision - 1;
    const decided = { conflict: record.conflict, decision, seen };
    const next = { conflict: record.conflict, by, outcome, reason, openedAt: stored.openedAt };
    const writes = [...writesOfPerson(decided, this.#codec), this.#recordOf(id, next)];
    const conditions: KeyCondition[] = [{ namespace: this.#namespace, key: id, revision }];
    const copies = new CopyKeys(this.#keys);
    const copy = outcome === 'both' ? await copies.copyOfOlder(record.conflict) : undefined;
    if (copy !== undefined) {
      writes.unshift(copy.write);
      conditions.push(copy.condition);
    }
    try {
      await proposeWrites(proposer, { writes, conditions, ...originOf(next) }, wait);
    } catch (error) {
      if (!hasCode(error, 'ERR_CONDITION')) throw error;
      await this.renew(id);
      throw changed(id, error);
    }
  }

  /**
   * Used by `VersionReceiver`. Builds the conflict record for a received version, and writes
   * nothing. The record takes over the id of `known`. Write it right after the key.
   */
  record(
    record: ConflictRecord,
    known: StoredConflict<V> | undefined,
    labels: Readonly<Record<string, string>> = {},
    key: string = conflictIdOf(record.conflict.source),
  ): RecordedConflict {
    const condition = { namespace: this.#namespace, key, revision: known?.revision ?? 0 };
    const origin = originOf(record, labels);
    const write = this.#recordOf(key, record);
    if (known?.hasLoser !== true) return { write, condition, origin };
    const id = supersededIdOf(known.conflict);
    const superseded = this.#recordOf(id, supersededRecord(known, this.#codec));
    return { write, superseded, condition, origin };
  }

  /**
   * Used by `VersionReceiver`. Returns the conditions for writing these records: none has changed
   * since it was read, and there is room for the new ones. Throws ERR_QUEUE_FULL when more than
   * `maxConflicts` are new. `areSuperseded` is for the records of other sites.
   */
  conditionsFor(records: readonly RecordedConflict[], areSuperseded = false): readonly Condition[] {
    const { maxConflicts = DEFAULT_MAX_CONFLICTS } = this.#options;
    const same = records.map(({ condition }) => condition);
    const count = countNew(records);
    for (const { superseded, write } of records) {
      this.#evictor.adding((areSuperseded ? write : superseded)?.content?.length ?? 0);
    }
    if (count === 0) return same;
    if (count > maxConflicts) {
      const message = `${count} new conflicts at once; maxConflicts is ${maxConflicts}`;
      throw new CoxswainError('ERR_QUEUE_FULL', message, { outcome: 'not-applied' });
    }
    // The condition counts the conflicts before the transaction.
    return [...same, { namespace: this.#namespace, fewerThan: this.#evictor.capacity - count + 1 }];
  }

  /**
   * Re-evaluates an open conflict if its key has been written since, which may have resolved it.
   */
  async renew(id: string): Promise<void> {
    const records = this.#recordsVia(untilNextSplit(this.#options.proposer));
    const stored = await records.get(id);
    const record = stored?.content;
    if (stored === undefined || record === undefined || !isOpenOutcome(record.outcome)) return;
    const { source, target: before } = record.conflict;
    const [target] = await this.#keys.history(source.key, { limit: 1 });
    if (target?.revision === before.revision) return;
    // Only a detector that takes equal contents for a conflict has opened one between them.
    const equalContents = hasSameContent(source, before) ? 'conflict' : 'ignore';
    const found = new ConflictDetector({ equalContents }).detect(target, source);
    const openedAt = record.openedAt ?? stored.createdAt;
    const reason = target === undefined ? 'the key was removed' : 'a later write includes it';
    const settled = { outcome: 'target', reason } as const;
    // A person who revises the decision must see the current version of the key.
    const next: ConflictRecord =
      found === undefined
        ? { ...record, conflict: { ...record.conflict, target: target ?? before }, ...settled }
        : { ...record, conflict: await new BaseFinder(this.#options).addTo(found) };
    try {
      await records.set(id, { ...next, openedAt }, { ifRevision: stored.revision });
    } catch (error) {
      // Another call has written the record in the meantime, and has also re-evaluated it.
      if (!hasCode(error, 'ERR_CONDITION')) throw error;
    }
  }

  #recordsVia(proposer: KvProposer): KvClient<ConflictRecord> {
    return new KvClient({ proposer, namespace: this.#namespace, codec: conflictRecords() });
  }

  #recordOf(key: string, record: ConflictRecord): Write {
    const { contentType = '', encode } = conflictRecords();
    const whole = encode(record);
    // The ancestor may be stored nowhere else, and the command has to fit `limits.maxCommandBytes`.
    const { base, isBaseExact: _, ...sides } = record.conflict;
    const isLong = base !== undefined && whole.length > MAX_WITH_BASE;
    const content = isLong ? encode({ ...record, conflict: sides }) : whole;
    return { namespace: this.#namespace, key, content, contentType };
  }

  /**
   * Used by `VersionReceiver`. Makes room for `count` new conflicts: evicts resolved ones, about a
   * tenth of `maxConflicts`. Returns false if there are none, or if there is room already: the
   * member may then be at a limit of its own.
   */
  makeRoom(count: number): Promise<boolean> {
    return this.#evictor.makeRoom(count);
  }

  /** Lets evictions pause while they read the records. @internal */
  pauseWith(pause: WorkPause): void {
    this.#evictor.pause = pause;
  }

  /** Used by `VersionReceiver` after it has written records. Enforces `maxConflictBytes`. */
  trim(): Promise<void> {
    return this.#evictor.trim();
  }
}

/** The number of records that these writes add. */
export function countNew(records: readonly RecordedConflict[]): number {
  return records.filter(({ condition, superseded }) => condition.revision === 0 || superseded)
    .length;
}

/** Losers must not use up the quota that users need for their keys. */
function maxBytesOf<V>({ machine, maxConflictBytes }: ConflictStoreOptions<V>): number {
  const quota = (machine as Partial<KvMachine> | undefined)?.settings?.maxBytes || Infinity;
  return maxConflictBytes ?? Math.min(DEFAULT_MAX_BYTES, quota / 10);
}

function originOf(
  { by, reason = '' }: Pick<ConflictRecord, 'by' | 'reason'>,
  labels: Readonly<Record<string, string>> = {},
): ConflictOrigin {
  const texts = { by: shortened(by), reason: shortened(reason) };
  return Object.keys(labels).length === 0 ? texts : { ...texts, labels };
}

async function* readConflicts<V>(
  records: AsyncIterable<KvVersion<ConflictRecord>>,
  codec: ValueCodec<V>,
  which: { readonly isOpen?: boolean },
): AsyncGenerator<StoredConflict<V>, void, undefined> {
  checkOptions('list', which, { isOpen: guard(BOOLEAN) });
  const { isOpen } = which;
  let failure: unknown;
  for await (const stored of records) {
    failure ??= stored.error;
    if (stored.content === undefined) continue;
    let conflict: StoredConflict<V>;
    try {
      conflict = readConflict(stored, stored.content, codec);
    } catch (error) {
      failure ??= error;
      continue;
    }
    if (isOpen === undefined || conflict.isOpen === isOpen) yield conflict;
  }
  if (failure !== undefined) throw failure;
}

/** Decides from the id alone: see `conflictIdOf`. */
function isAbout(id: string, key: string): boolean {
  return conflictPrefixesOf(key).includes(id.slice(0, id.lastIndexOf(' ') + 1));
}

/** Truncates a string, and replaces a trailing lone surrogate, which no command may contain. */
function shortened(text: string): string {
  return Buffer.from(textStart(text, MAX_TEXT)).toString();
}

function changed(id: string, cause?: unknown): CoxswainError {
  const message = `the conflict '${id}' or its key has changed: read it again, and decide again`;
  return new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied', cause });
}

function superseded(id: string): CoxswainError {
  const message = `the conflict '${id}' is superseded: to bring back its loser, write the key`;
  return new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
}
