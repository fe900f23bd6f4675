// Stores a snapshot that a leader sends.
//
// The problem: member c lags so far behind that leader a no longer has the entries that c needs, so
// a sends its snapshot in chunks. Every call of c's store takes time, and meanwhile more chunks
// arrive, c is restarted, or a fails and b sends a snapshot of its own.
//
// The obvious answer is to pass each chunk to the store as it arrives. Then two writes can run at
// once, and after the change to b a late chunk from a can end up in the snapshot from b.
//
// The rules:
// - Each call of the store waits for the one before. The snapshot from b waits for the last call
//   for the one from a; calls for that one that have not begun are skipped.
// - What is stored survives a restart of c. If a leader offers the same snapshot again, c checks
//   the stored part and goes on from its end.
// - All bytes are checked as they arrive. A damaged snapshot is never committed: it is discarded,
//   and the core asks for it again.
import type { Clock, SnapshotSink, SnapshotStore, StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { ContentReader } from '../../formats/index.ts';
import { paced } from '../../host/index.ts';
import type { SnapshotHead } from '../../raft/index.ts';

export interface IncomingParts {
  readonly store: SnapshotStore;
  readonly clock: Pick<Clock, 'soon'>;
}

export class IncomingSnapshot {
  readonly head: SnapshotHead;
  readonly snapshot: StoredSnapshot;
  readonly #parts: IncomingParts;
  #reader: ContentReader | undefined;
  #sink: SnapshotSink | undefined;
  /** The latest call of the store: the next one waits for it. */
  #last: Promise<unknown>;
  /** Another snapshot has replaced this one. */
  #isOver = false;
  #isDamaged = false;

  /** `before` is the snapshot that this one replaces. */
  constructor(
    parts: IncomingParts,
    snapshot: StoredSnapshot,
    head: SnapshotHead,
    before: IncomingSnapshot | undefined,
  ) {
    this.#parts = parts;
    this.snapshot = snapshot;
    this.head = head;
    this.#last = before?.end() ?? Promise.resolve();
  }

  /**
   * Returns how many bytes are stored already; undefined when another snapshot has replaced this
   * one.
   */
  open(): Promise<number | undefined> {
    return this.#after(async () => {
      const sink = await this.#begin();
      if (!this.#isDamaged) return sink.received;
      // The part that was stored before is damaged, so it is received again from the start.
      await sink.discard();
      return (await this.#begin()).received;
    });
  }

  /**
   * Returns how many bytes are stored now; undefined when another snapshot has replaced this one.
   */
  write(bytes: Uint8Array): Promise<number | undefined> {
    return this.#after(async (sink) => {
      this.#check(bytes);
      await sink.write(bytes);
      return sink.received;
    });
  }

  /** Returns false when the snapshot was damaged; then it is discarded. */
  async commit(): Promise<boolean> {
    const isSound = await this.#after(async (sink) => {
      if (!this.#isDamaged) {
        try {
          this.#reader?.end();
          await sink.commit();
          return true;
        } catch (cause) {
          if (!isDamage(cause)) throw cause;
        }
      }
      await sink.discard();
      return false;
    });
    return isSound === true;
  }

  /** Skips all calls that have not begun, and waits for the one that is under way. */
  async end(): Promise<void> {
    this.#isOver = true;
    await this.#last;
  }

  async #begin(): Promise<SnapshotSink> {
    this.#isDamaged = false;
    this.#reader = await ContentReader.open(this.snapshot.id);
    const { clock, store } = this.#parts;
    const sink = await store.receive(this.snapshot);
    this.#sink = sink;
    for await (const bytes of paced(sink.read(), clock)) this.#check(bytes);
    return sink;
  }

  #after<T>(work: (sink: SnapshotSink) => Promise<T>): Promise<T | undefined> {
    const next = this.#last.then(() => {
      return this.#isOver ? undefined : work(this.#sink as SnapshotSink);
    });
    this.#last = next.catch(() => undefined);
    return next;
  }

  #check(bytes: Uint8Array): void {
    if (this.#isDamaged) return;
    try {
      this.#reader?.push(bytes);
    } catch (cause) {
      if (!isDamage(cause)) throw cause;
      this.#isDamaged = true;
    }
  }
}

function isDamage(cause: unknown): boolean {
  return cause instanceof CoxswainError && cause.code === 'ERR_STORE_CORRUPT';
}
