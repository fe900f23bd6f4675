// The encoded events that are too long to be written at once, within a limit for all streams.
//
// If each stream kept its own copy until its client had read it, a few hundred slow clients would
// exhaust the memory. So streams that send the same event share it, and write it slice by slice.
//
// Without room for another event, streams wait in a queue. An event that has been kept for a second
// then makes room. Its streams lose nothing: they encode it again when their clients read on.
import type { Cancel, Clock } from '../contracts/index.ts';

const MAX_BYTES = 32 * 1024 * 1024;
const MIN_KEPT_MS = 1000;

/** A stream that sends one long event. */
export interface EventSender {
  /** Equal for equal events. */
  readonly key: string;
  encode(): Uint8Array;
  /** Called when the sender has waited, and may call `get` again. */
  wake(): void;
}

interface KeptEvent {
  readonly bytes: Uint8Array;
  readonly sinceMs: number;
  readonly senders: Set<EventSender>;
}

export class LongEvents {
  readonly #clock: Pick<Clock, 'after' | 'now'>;
  /** The oldest is first. */
  readonly #kept = new Map<string, KeptEvent>();
  readonly #waiting = new Set<EventSender>();
  /** The sender whose turn has come. */
  #woken: EventSender | undefined;
  #bytes = 0;
  #cancelTimer: Cancel | undefined;

  constructor(clock: Pick<Clock, 'after' | 'now'>) {
    this.#clock = clock;
  }

  /** Returns undefined if the sender must wait. Throws what `encode` throws. */
  get(sender: EventSender): Uint8Array | undefined {
    let event = this.#kept.get(sender.key);
    if (event === undefined) {
      const isNext = this.#waiting.size === 0 || sender === this.#woken;
      if (!isNext || this.#bytes >= MAX_BYTES) {
        this.#waiting.add(sender);
        if (this.#cancelTimer === undefined) this.#serveAfter(0);
        return undefined;
      }
      event = { bytes: sender.encode(), sinceMs: this.#clock.now(), senders: new Set() };
      this.#kept.set(sender.key, event);
      this.#bytes += event.bytes.length;
    }
    event.senders.add(sender);
    return event.bytes;
  }

  /** The sender has sent its event, or has ended. */
  release(sender: EventSender): void {
    this.#waiting.delete(sender);
    const event = this.#kept.get(sender.key);
    if (event?.senders.delete(sender) !== true || event.senders.size > 0) return;
    this.#drop(sender.key, event);
    if (this.#waiting.size > 0) this.#serveAfter(0);
  }

  #serveAfter(ms: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#clock.after(ms, () => this.#serve());
  }

  #serve(): void {
    this.#cancelTimer = undefined;
    // A sender that gets to its next event meanwhile waits for the next round.
    for (const sender of [...this.#waiting]) {
      if (!this.#kept.has(sender.key) && !this.#makeRoom()) return;
      if (!this.#waiting.delete(sender)) continue;
      this.#woken = sender;
      sender.wake();
      this.#woken = undefined;
    }
  }

  /** Returns false, and sets the timer, if the oldest event may not be dropped yet. */
  #makeRoom(): boolean {
    for (const [key, event] of this.#kept) {
      if (this.#bytes < MAX_BYTES) break;
      const leftMs = event.sinceMs + MIN_KEPT_MS - this.#clock.now();
      if (leftMs > 0) {
        this.#serveAfter(Math.ceil(leftMs));
        return false;
      }
      this.#drop(key, event);
    }
    return true;
  }

  #drop(key: string, { bytes }: KeptEvent): void {
    this.#kept.delete(key);
    this.#bytes -= bytes.length;
  }
}
