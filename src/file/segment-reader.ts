// Reads a segment for a scan of the log. Blocks that the disk cannot return are read as zeros, so
// the scan treats them like any other damage, and finds the sound records around them.
import { join } from 'node:path';
import { type Files, type OpenFile, unlessLost } from '../disk/index.ts';
import type { SegmentFile } from './recover-log.ts';

const BLOCK_BYTES = 4096;

export class SegmentReader implements SegmentFile {
  readonly name: string;
  readonly bytes: number;
  /** The end of the last block that could not be read. Infinity for the whole file, 0 for none. */
  lostUntil: number;
  readonly #file: OpenFile | undefined;

  static async open(files: Files, folder: string, name: string): Promise<SegmentReader> {
    const file = await unlessLost(files.open(join(folder, name), 'read'));
    try {
      return new SegmentReader(name, file, file && (await unlessLost(file.size())));
    } catch (cause) {
      await file?.close();
      throw cause;
    }
  }

  private constructor(name: string, file: OpenFile | undefined, bytes: number | undefined) {
    this.name = name;
    this.bytes = bytes ?? 0;
    this.lostUntil = bytes === undefined ? Number.POSITIVE_INFINITY : 0;
    this.#file = file;
  }

  readonly read = async (at: number, count: number): Promise<Uint8Array> =>
    (await this.#tryRead(at, count)) ?? this.#readBlocks(at, Math.min(at + count, this.bytes));

  async close(): Promise<void> {
    await this.#file?.close();
  }

  async #readBlocks(from: number, until: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(Math.max(0, until - from));
    for (let at = from; at < until;) {
      const end = Math.min(until, at - (at % BLOCK_BYTES) + BLOCK_BYTES);
      const block = await this.#tryRead(at, end - at);
      if (block === undefined) this.lostUntil = Math.max(this.lostUntil, end);
      else bytes.set(block, at - from);
      at = end;
    }
    return bytes;
  }

  #tryRead(at: number, count: number): Promise<Uint8Array | undefined> | undefined {
    return this.#file && unlessLost(this.#file.read(at, count));
  }
}
