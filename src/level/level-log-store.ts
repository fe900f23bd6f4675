// Stores the log in LevelDB, with one durable write for each batch. It never reads past a damaged
// or missing block.
import type {
  LogEntry,
  LogStore,
  LogStoreHealth,
  LogStoreSupports,
  LogWrite,
  StoredLog,
} from '../contracts/index.ts';
import {
  checkBase,
  checkRange,
  closeAll,
  type Database,
  diskError,
  type FolderLock,
  LogGuard,
  LogMap,
  LogUpkeep,
  type Pair,
  recordVote,
  type Span,
  type System,
} from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import type { Checksum } from '../lib/checksum.ts';
import { loadLog } from './load-log.ts';
import { BlockEncoder, type BlockHead, decodeBlock, entriesOf } from './log-block.ts';
import { blockKey, META_KEY, sequenceOf } from './log-keys.ts';
import type { DurableBlock, LevelVoteSlots } from './vote-file.ts';

export interface LevelLogParts {
  readonly database: Database;
  readonly voteFile: LevelVoteSlots;
  readonly checksum: Checksum;
  readonly clock: System['clock'];
  /** The lock of the folder that contains all of this. It is released last. */
  readonly lock?: FolderLock | undefined;
  /** Returns the free space on the disk, in bytes. */
  readonly freeBytes: () => Promise<number>;
}

/** What the next block has to know about the last one. */
type LastBlock = Pick<BlockHead, 'hardState' | 'meta' | 'sequence'> & { readonly checksum: bigint };

/**
 * How many blocks to remove at a time: more than a write adds, and too few to delay the next one.
 */
const CLEARED_AT_ONCE = 200;

/** With less free space, removed blocks are freed at once instead of when LevelDB merges tables. */
const LOW_BYTES = 64 * 1024 * 1024;

const NOTHING = { meta: 0n, sequence: 0, checksum: 0n };

export class LevelLogStore implements LogStore {
  readonly supports: LogStoreSupports = { durable: true, repair: false };
  readonly #parts: LevelLogParts;
  readonly #encoder: BlockEncoder;
  readonly #upkeep: LogUpkeep<DurableBlock>;
  readonly #guard = new LogGuard();
  #map: LogMap<number> = new LogMap();
  #tail: LastBlock = { hardState: { term: 0, votedFor: undefined, commit: 0 }, ...NOTHING };
  /** The first block that is still needed. */
  #oldest = 1;
  /** All blocks before this one were removed. 0: an earlier process may have left some. */
  #cleared = 1;
  /** The last write that was requested, and the removals that follow it. */
  #writing: Promise<void> = Promise.resolve();
  #shrinking: Promise<void> | undefined;

  constructor(parts: LevelLogParts) {
    this.#parts = parts;
    this.#encoder = new BlockEncoder(parts.checksum);
    const record = (mark: DurableBlock) => parts.voteFile.write({ mark });
    const failed = (cause: unknown) => void this.#guard.fail('mark the log', cause);
    this.#upkeep = new LogUpkeep({ ...parts, record }, failed);
  }

  async load(): Promise<StoredLog> {
    this.#guard.check();
    const { checksum, database, voteFile } = this.#parts;
    try {
      await this.#upkeep.look();
      const { map, newest, stored } = await loadLog(database, voteFile, checksum);
      this.#map = map;
      const { hardState } = stored;
      const { checksum: last, meta, sequence } = newest ?? NOTHING;
      this.#tail = { checksum: last, hardState, meta, sequence };
      if (newest !== undefined) this.#cleared = 0;
      return stored;
    } catch (cause) {
      throw this.#guard.fail('read the log', cause);
    }
  }

  async write(batch: LogWrite): Promise<void> {
    this.#guard.check();
    const written = this.#writing.then(() => this.#write(batch));
    this.#writing = written.catch(() => undefined).then(() => this.#clear());
    await written;
  }

  async read(from: number, until: number, maxBytes: number): Promise<readonly LogEntry[]> {
    this.#guard.check();
    checkRange(this.#map, from, until);
    try {
      return await this.#collect(this.#map.spansOf(from, until), maxBytes);
    } catch (cause) {
      checkBase(this.#map, from);
      throw diskError('read the log', cause);
    }
  }

  health(): LogStoreHealth {
    return this.#upkeep.health;
  }

  close(): Promise<void> {
    return this.#guard.close(() => this.#close());
  }

  async #write(batch: LogWrite): Promise<void> {
    this.#guard.checkFault();
    try {
      await this.#put(batch);
    } catch (cause) {
      throw this.#guard.fail('write the log', cause);
    }
  }

  async #put(batch: LogWrite): Promise<void> {
    const { checksum, clock, database, voteFile } = this.#parts;
    const { checksum: previous, sequence: last } = this.#tail;
    const { entries = [], hardState = this.#tail.hardState } = batch;
    const meta = batch.meta === undefined ? this.#tail.meta : checksum(batch.meta, 0n);
    const sequence = last + 1;
    const change = this.#map.plan(batch);
    const { base, from, oldest = sequence } = change;
    // Written field by field, because spreading would take longer than the rest of a small batch.
    const head = { sequence, oldest, previous, hardState, meta, base, from };
    const block = this.#encoder.encode(head, entries);
    const pairs: Pair[] = [[blockKey(sequence), block.bytes]];
    if (batch.meta !== undefined) pairs.push([META_KEY, batch.meta]);
    await recordVote(voteFile, hardState);
    const startedMs = clock.now();
    await database.write(pairs);
    this.#map.add(change, sequence, block.runs);
    this.#tail = { sequence, checksum: block.checksum, hardState, meta };
    const mark = { sequence, checksum: block.checksum };
    await this.#upkeep.written(mark, clock.now() - startedMs, sequence === 1);
    this.#oldest = oldest;
  }

  async #collect(spans: readonly Span<number>[], maxBytes: number): Promise<readonly LogEntry[]> {
    const { checksum, database } = this.#parts;
    const found: LogEntry[] = [];
    let bytes = 0;
    let at = 0;
    const first = spans[0]?.place ?? 0;
    const last = spans.at(-1)?.place ?? 0;
    for await (const [key, value] of database.read(blockKey(first), blockKey(last + 1))) {
      const span = spans[at];
      // All entries of some blocks were truncated.
      if (span?.place !== sequenceOf(key)) continue;
      at++;
      const block = decodeBlock(span.place, value, checksum);
      for (const entry of entriesOf(block, span.from, span.until)) {
        bytes += entry.body.length;
        if (bytes > maxBytes && found.length > 0) return found;
        found.push(entry);
      }
    }
    if (at === spans.length) return found;
    const message = `block ${spans[at]?.place} of the log is missing`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message);
  }

  /**
   * Removes blocks that are no longer needed, after the write that made them so and before the next
   * one. The order matters: a failed removal leaves a hole in LevelDB's journal, and data behind a
   * hole may not be read again although it was synced. A crash may bring removed blocks back.
   */
  async #clear(): Promise<void> {
    const from = this.#cleared;
    const until = from === 0 ? this.#oldest : Math.min(this.#oldest, from + CLEARED_AT_ONCE);
    if (from >= until || this.#guard.hasFailed) return;
    this.#cleared = until;
    try {
      await this.#parts.database.clear(blockKey(from), blockKey(until));
    } catch (cause) {
      this.#guard.fail('compact the log', cause);
      return;
    }
    // An earlier process has removed most of its own blocks. Merging the log for the rest would
    // need as much free space as the whole log takes.
    if (from > 0 && until === this.#oldest) this.#shrink(until);
  }

  /** Frees the space of removed blocks. Writes do not wait for it. */
  #shrink(until: number): void {
    const { freeBytes = LOW_BYTES } = this.#upkeep.health;
    if (freeBytes >= LOW_BYTES || this.#shrinking !== undefined) return;
    const done = () => {
      this.#shrinking = undefined;
    };
    // A failure is ignored here. If it was not temporary, the next write fails, too.
    this.#shrinking = this.#parts.database.shrink?.(blockKey(0), blockKey(until)).then(done, done);
  }

  async #close(): Promise<void> {
    await this.#writing;
    await this.#shrinking;
    const { database, lock, voteFile } = this.#parts;
    const parts = [voteFile, database, ...(lock === undefined ? [] : [lock])];
    await closeAll(this.#guard.hasFailed ? parts : [this.#upkeep, ...parts]);
  }
}
