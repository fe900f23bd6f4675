// Ends the source of a snapshot that nobody has read. A source may hold a read transaction of a
// database, which keeps that database from reusing its space.
import { Readable } from 'node:stream';
import type { SnapshotSource } from '../../contracts/index.ts';

export class LentSource {
  /** Read this instead of the original. */
  readonly source: SnapshotSource;
  #endUnread: (() => unknown) | undefined;

  constructor(original: SnapshotSource) {
    this.source = original;
    // Whoever reads the source reports a value that is no source.
    if (typeof original !== 'object' || original === null || original instanceof Uint8Array) return;
    if (Symbol.asyncIterator in original) {
      const open = () => original[Symbol.asyncIterator]();
      this.#endUnread = () => (original instanceof Readable ? original.destroy() : end(open()));
      this.source = { [Symbol.asyncIterator]: () => this.#begun(open()) };
    } else if (Symbol.iterator in original) {
      const open = () => original[Symbol.iterator]();
      this.#endUnread = () => end(open());
      this.source = { [Symbol.iterator]: () => this.#begun(open()) };
    }
  }

  /** Does nothing if a reader has begun: that reader ends the source. */
  async end(): Promise<void> {
    const endUnread = this.#endUnread;
    this.#endUnread = undefined;
    await endUnread?.();
  }

  #begun<T>(iterator: T): T {
    this.#endUnread = undefined;
    return iterator;
  }
}

/** A generator that has not started skips its `finally`, so it is asked for one chunk first. */
async function end(iterator: Iterator<unknown> | AsyncIterator<unknown>): Promise<void> {
  if ((await iterator.next()).done !== true) await iterator.return?.();
}
