// Polls the open conflicts while a page is open. The stores also keep resolved conflicts, so a read
// may be slow. The pause after it is much longer, which bounds the cost.
import type { Clock } from '../contracts/index.ts';
import type { StoredConflict } from '../sync/index.ts';
import { conflictSample } from './conflict-sample.ts';
import type { ConflictSample, TruncatedList } from './messages.ts';
import type { InspectedConflicts } from './options.ts';
import { messageOf } from './part.ts';

const MAX_CONFLICTS = 20;
const PAUSE_MS = 2000;
/** The pause, as a multiple of the duration of the last read. */
const PAUSE_TIMES = 50;
const TIMEOUT_MS = 10_000;

export class ConflictReader {
  readonly #stores: readonly InspectedConflicts[];
  readonly #clock: Clock;
  readonly #showsValues: boolean;
  readonly #closing = new AbortController();
  /** Undefined until they have been read. */
  #latest: TruncatedList<ConflictSample> | undefined;
  #foundMs = 0;
  #isReading = false;
  #hasRested = false;
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(stores: readonly InspectedConflicts[], clock: Clock, showsValues: boolean) {
    this.#stores = stores;
    this.#clock = clock;
    this.#showsValues = showsValues;
  }

  /** Returns the conflicts from the last read, and starts another read if one is due. */
  read(): TruncatedList<ConflictSample> | undefined {
    const isDue = this.#clock.now() >= this.#nextMs;
    if (isDue && this.#hasRested) this.#latest = undefined;
    this.#hasRested = false;
    if (isDue && !this.#isReading) void this.#readAll();
    if (this.#latest === undefined) return undefined;
    const passedMs = this.#clock.now() - this.#foundMs;
    const shown = this.#latest.shown.map((each) => {
      return { ...each, openForMs: each.openForMs + passedMs };
    });
    return { ...this.#latest, shown };
  }

  /** Call it when no page is open, so that the next visitor does not see stale data. */
  rest(): void {
    this.#hasRested = true;
  }

  close(): void {
    this.#closing.abort();
  }

  async #readAll(): Promise<void> {
    this.#isReading = true;
    const beganMs = this.#clock.now();
    const found = await this.#find();
    const now = this.#clock.now();
    // While the cluster has no leader, the last result is better than none.
    const isKept = found.error !== undefined && found.shown.length === 0 && this.#latest;
    this.#latest = isKept ? { ...isKept, error: found.error } : found;
    if (!isKept) this.#foundMs = now;
    this.#nextMs = now + Math.max(PAUSE_MS, PAUSE_TIMES * (now - beganMs));
    this.#isReading = false;
  }

  async #find(): Promise<TruncatedList<ConflictSample>> {
    const wait = { signal: this.#closing.signal, timeoutMs: TIMEOUT_MS };
    let latest: readonly StoredConflict<unknown>[] = [];
    let found = 0;
    let failure: string | undefined;
    for (const store of this.#stores) {
      try {
        for await (const stored of store.list({ isOpen: true }, wait)) {
          found++;
          const sorted = [...latest, stored].sort((one, other) => other.openedAt - one.openedAt);
          latest = sorted.slice(0, MAX_CONFLICTS);
        }
      } catch (error) {
        // A conflict that cannot be decoded ends the list, after all others.
        failure ??= messageOf(error);
      }
    }
    const nowMs = this.#clock.wallMs();
    const shown = latest.map((each) => conflictSample(each, nowMs, this.#showsValues));
    return { shown, more: found - shown.length, error: failure };
  }
}
