// A hybrid logical clock (Kulkarni et al. 2014). It stays close to the time of day, and still gives
// each write a later time than all writes that its writer had seen. The last value is its whole
// state, and callers pass in the time of day.
import { assert } from '../lib/assert.ts';

/**
 * 12 hex digits of milliseconds since 1970, then 4 of a counter. Later times are greater as text.
 */
export type HybridTime = string;

/** The time at which every hybrid logical clock starts. */
export const FIRST_HYBRID_TIME: HybridTime = '0000000000000000';

const MS_DIGITS = 12;
const COUNTER_END = 0x1_0000;
const MS_END = 0x1_0000_0000_0000;
const FORM = /^[0-9a-f]{16}$/;

export function isHybridTime(text: string): boolean {
  return FORM.test(text);
}

/**
 * A hybrid logical clock: it follows the wall clock, but never goes back. It caches the last time
 * as a string, since most times differ from the one before only in the counter.
 */
export class HybridClock {
  #ms: number;
  /** `#ms` as hex digits, once they are needed. */
  #digits: string | undefined;
  #counter: number;

  constructor(last: HybridTime = FIRST_HYBRID_TIME) {
    this.#ms = hybridTimeMs(last);
    this.#digits = last.slice(0, MS_DIGITS);
    this.#counter = Number.parseInt(last.slice(MS_DIGITS), 16);
  }

  /** The wall-clock part of the last time. @internal */
  get ms(): number {
    return this.#ms;
  }

  /** The logical part of the last time. @internal */
  get counter(): number {
    return this.#counter;
  }

  get last(): HybridTime {
    this.#digits ??= this.#ms.toString(16).padStart(MS_DIGITS, '0');
    return this.#digits + this.#counter.toString(16).padStart(4, '0');
  }

  /**
   * Like `next`, but follows the time of day even when it is set back. The caller has to make sure
   * that a version is later than every version that it must be later than.
   */
  follow(proposedMs: number): HybridTime {
    this.advance(proposedMs);
    return this.last;
  }

  /** Like `follow`, without creating a string. @internal */
  advance(proposedMs: number): void {
    const proposed = Math.floor(proposedMs);
    if (proposed !== this.#ms) this.#begin(proposed);
    else if (++this.#counter === COUNTER_END) this.#begin(this.#ms + 1);
  }

  /**
   * The time of the next write: `proposedMs` if that is later than `last`, else just after `last`.
   */
  next(proposedMs: number): HybridTime {
    const proposed = Math.floor(proposedMs);
    if (proposed > this.#ms) this.#begin(proposed);
    else if (++this.#counter === COUNTER_END) this.#begin(this.#ms + 1);
    return this.last;
  }

  #begin(ms: number): void {
    assert(ms < MS_END, 'the time fits into 48 bits');
    this.#ms = ms;
    this.#digits = undefined;
    this.#counter = 0;
  }
}

/** The next time of a hybrid logical clock that was last at `last`. */
export function nextHybridTime(last: HybridTime, proposedMs: number): HybridTime {
  return new HybridClock(last).next(proposedMs);
}

/**
 * Returns the new state of a clock after a message from a site whose clock was at `remote`, which
 * may be later than the stamps of that site's versions. Returns undefined when `remote` is more
 * than `maxAheadMs` ahead of `nowMs`: one wrong clock would carry all others away.
 */
export function receiveHybridTime(
  last: HybridTime,
  remote: HybridTime,
  nowMs: number,
  maxAheadMs: number,
): HybridTime | undefined {
  if (hybridTimeMs(remote) > nowMs + maxAheadMs) return undefined;
  return remote > last ? remote : last;
}

/** The wall-clock part of a hybrid time, in ms. */
export function hybridTimeMs(time: HybridTime): number {
  // `parseInt` takes several times as long, and runs for each received version.
  let ms = 0;
  for (let at = 0; at < MS_DIGITS; at++) {
    const code = time.charCodeAt(at);
    if (code >= 0x30 && code <= 0x39) ms = ms * 16 + code - 0x30;
    else if (code >= 0x61 && code <= 0x66) ms = ms * 16 + code - 0x57;
    else return Number.parseInt(time.slice(0, MS_DIGITS), 16);
  }
  return ms;
}
