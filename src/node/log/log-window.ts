// The most recent log entries, in memory. Entries are written, sent and applied from here; only
// older ones have to be read from the store.
import { PackedEntries, type SizedEntry } from '../../formats/index.ts';
import { assert } from '../../lib/assert.ts';
import type { Limits } from '../options/options.ts';

/** What an entry takes beside its body, if it comes alone. */
export const ENTRY_BYTES = 200;
/** Most entries that are kept as they came: a count. */
const MAX_FRESH = 8192;

export class LogWindow {
  readonly #entries: PackedEntries;
  readonly #limits: Pick<Limits, 'memoryWindowBytes'>;
  #bytes = 0;
  /**
   * The latest entries, as they came. They are about to be written, sent and applied, so it would
   * be a waste to make new objects for each of these.
   */
  #fresh: SizedEntry[] = [];

  /** `next` is the index of the first entry that will be appended. */
  constructor(next: number, limits: Pick<Limits, 'memoryWindowBytes'>) {
    this.#entries = new PackedEntries(next);
    this.#limits = limits;
  }

  /** Index of the first entry in memory; without entries, that of the next one. */
  get first(): number {
    return this.#entries.first;
  }

  append(entry: SizedEntry): void {
    if (entry.index !== this.#entries.next) assert(false, `entry ${entry.index} follows`);
    this.#entries.append(entry);
    this.#fresh.push(entry);
    this.#bytes += entry.size + ENTRY_BYTES;
  }

  /** Removes every entry from `from` on. */
  truncate(from: number): void {
    const entries = this.#entries;
    const removed = entries.next - from;
    for (let index = Math.max(from, entries.first); index < entries.next; index++) {
      this.#bytes -= this.#bytesOf(index);
    }
    entries.truncate(from);
    if (removed > 0) this.#fresh.length = Math.max(0, this.#fresh.length - removed);
  }

  /** Removes all entries. The next one to be appended has the index `next`. */
  reset(next: number): void {
    this.#entries.reset(next);
    this.#fresh = [];
    this.#bytes = 0;
  }

  get(index: number): SizedEntry | undefined {
    const place = index - this.#freshFrom;
    if (place < 0 || index < this.first) return this.#entries.get(index);
    return this.#fresh[place];
  }

  /** Entries [from, until); undefined when only the store has some of them. */
  slice(from: number, until: number): readonly SizedEntry[] | undefined {
    if (until <= from) return [];
    if (from < this.#entries.first || until > this.#entries.next) return undefined;
    const place = from - this.#freshFrom;
    if (place < 0) return this.#entries.slice(from, until);
    return this.#fresh.slice(place, until - this.#freshFrom);
  }

  /** The entries up to `index` are written and applied. Few will ask for them from now on. */
  settle(index: number): void {
    const fresh = this.#fresh;
    if (fresh.length === 0) return;
    const settled = index + 1 - (this.#entries.next - fresh.length);
    if (settled >= fresh.length || fresh.length > MAX_FRESH) this.#fresh = [];
    else if (settled > fresh.length / 2) fresh.splice(0, settled);
  }

  /** Removes the oldest entries if they take too much memory, but none from `keepFrom` on. */
  evict(keepFrom: number): void {
    const excess = this.#bytes - this.#limits.memoryWindowBytes;
    if (excess > 0) this.#bytes -= this.#entries.free(excess, ENTRY_BYTES, keepFrom);
  }

  get #freshFrom(): number {
    return this.#entries.next - this.#fresh.length;
  }

  #bytesOf(index: number): number {
    return this.#entries.sizeOf(index) + ENTRY_BYTES;
  }
}
