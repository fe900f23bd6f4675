// A log store in memory. Its contents survive `close`, and it can be loaded again, as after a
// restart.
import type {
  HardState,
  LogEntry,
  LogPosition,
  LogStore,
  LogStoreSupports,
  LogWrite,
  StoredLog,
  TermRun,
} from '../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../errors.ts';
import { PackedEntries } from '../formats/index.ts';

export class MemoryLogStore implements LogStore {
  readonly supports: LogStoreSupports = { durable: false, repair: false };
  #meta: Uint8Array | undefined;
  #hardState: HardState = { term: 0, votedFor: undefined, commit: 0 };
  #base: LogPosition = { index: 0, term: 0 };
  readonly #entries = new PackedEntries(1);
  readonly #opened: () => void;
  #open = false;
  #failed = false;

  /** `opened` is called each time the log is loaded. */
  constructor(opened: () => void = () => undefined) {
    this.#opened = opened;
  }

  load(): Promise<StoredLog> {
    if (this.#open) return refuse('ERR_STORE_LOCKED', 'the memory store is open already');
    this.#open = true;
    this.#failed = false;
    this.#opened();
    const base = this.#base;
    const entries = this.#entries.slice(this.#entries.first, this.#entries.next);
    const last = entries.at(-1);
    return Promise.resolve({
      meta: this.#meta,
      hardState: this.#hardState,
      base,
      last: last === undefined ? base : { index: last.index, term: last.term },
      runs: runsOf(entries),
      sizes: entries.map(({ size }) => size),
      configIndexes: entries.filter((e) => e.kind === 'members').map((e) => e.index),
      lastTimeMs: last?.timeMs ?? 0,
    });
  }

  write({ meta, hardState, ...change }: LogWrite): Promise<void> {
    const unusable = this.#unusable();
    if (unusable !== undefined) return refuse('ERR_STORE_FAILED', unusable);
    const fault = faultOf(change, this.#base.index, this.#count);
    if (fault !== undefined) {
      this.#failed = true;
      return refuse('ERR_STORE_FAILED', fault);
    }
    if (meta !== undefined) this.#meta = meta;
    if (hardState !== undefined) this.#hardState = hardState;
    this.#change(change);
    return Promise.resolve();
  }

  read(from: number, until: number, maxBytes: number): Promise<readonly LogEntry[]> {
    const unusable = this.#unusable();
    if (unusable !== undefined) return refuse('ERR_STORE_FAILED', unusable);
    const first = this.#base.index + 1;
    if (from < 1 || until > this.#entries.next || from >= until) {
      return refuse('ERR_STORE_FAILED', `there is no range [${from}, ${until})`);
    }
    if (from < first) {
      return refuse('ERR_COMPACTED', `entry ${from} is gone: the log begins at ${first}`);
    }
    const found: LogEntry[] = [];
    let bytes = 0;
    for (let index = from; index < until; index++) {
      const entry = this.#entries.get(index);
      bytes += entry?.size ?? 0;
      if (entry === undefined || (bytes > maxBytes && found.length > 0)) break;
      const { body, kind, term, timeMs } = entry;
      found.push({ index, term, timeMs, kind, body });
    }
    return Promise.resolve(found);
  }

  close(): Promise<void> {
    this.#open = false;
    return Promise.resolve();
  }

  #change({ reset, truncateFrom, entries = [], compactTo = 0 }: EntriesChange): void {
    const log = this.#entries;
    if (reset !== undefined) {
      this.#base = { index: reset.index, term: reset.term };
      log.reset(reset.index + 1);
    }
    if (truncateFrom !== undefined) log.truncate(Math.max(truncateFrom, log.first));
    for (const entry of entries) log.append(entry);
    const last = log.get(compactTo);
    if (last === undefined) return;
    this.#base = { index: last.index, term: last.term };
    log.drop(last.index + 1);
  }

  get #count(): number {
    return this.#entries.next - this.#entries.first;
  }

  #unusable(): string | undefined {
    if (!this.#open) return 'the memory store is closed';
    return this.#failed ? 'an earlier write was refused' : undefined;
  }
}

type EntriesChange = Omit<LogWrite, 'meta' | 'hardState'>;

/** How many of the `count` entries after `base` remain after a truncation. */
function endOf(truncateFrom: number | undefined, base: number, count: number): number {
  return Math.min(Math.max((truncateFrom ?? Number.POSITIVE_INFINITY) - base - 1, 0), count);
}

function faultOf(change: EntriesChange, base: number, count: number): string | undefined {
  const { reset, truncateFrom, entries = [], compactTo = 0 } = change;
  const start = reset?.index ?? base;
  const last = start + endOf(truncateFrom, start, reset === undefined ? count : 0);
  const stray = entries.find(({ index }, place) => index !== last + 1 + place);
  if (stray !== undefined) return `entry ${stray.index} leaves a gap in a log that ends at ${last}`;
  const end = last + entries.length;
  return compactTo > end
    ? `${compactTo} cannot be the base of a log that ends at ${end}`
    : undefined;
}

function runsOf(entries: readonly LogEntry[]): TermRun[] {
  const runs: TermRun[] = [];
  for (const { index, term } of entries) {
    if (runs.at(-1)?.term !== term) runs.push({ from: index, term });
  }
  return runs;
}

function refuse(code: ErrorCode, message: string): Promise<never> {
  const retryable = code === 'ERR_STORE_LOCKED';
  return Promise.reject(new CoxswainError(code, message, { retryable }));
}
