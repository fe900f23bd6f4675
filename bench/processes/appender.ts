// Appends to a file with synchronous writes, one after another. A write takes everything that came
// during the one before.
import { constants, openSync, write, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';

/** The file is full from the start, since a write that has to find room takes longer. */
const FILE_BYTES = 16 * 1024 * 1024;

const writeAt = promisify(write);

export class Appender {
  readonly #file: number;
  readonly #written: (bytes: number) => void;
  readonly #begins: (batch: Uint8Array) => void;
  #waiting: Uint8Array[] = [];
  #isWriting = false;
  #bytes = 0;
  #at = 0;

  /** `written` is told how many bytes are durable, and `begins` what is written next. */
  constructor(
    path: string,
    written: (bytes: number) => void,
    begins: (batch: Uint8Array) => void = () => undefined,
  ) {
    writeFileSync(path, new Uint8Array(FILE_BYTES), { flush: true });
    this.#file = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
    this.#written = written;
    this.#begins = begins;
  }

  append(bytes: Uint8Array): void {
    this.#waiting.push(bytes);
    if (this.#isWriting) return;
    this.#isWriting = true;
    process.nextTick(() => void this.#writeAll());
  }

  async #writeAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = Buffer.concat(this.#waiting);
      this.#waiting = [];
      this.#begins(batch);
      await this.#write(batch);
      this.#bytes += batch.length;
      this.#written(this.#bytes);
    }
    this.#isWriting = false;
  }

  /** Begins anew at the end of the file. */
  async #write(batch: Uint8Array): Promise<void> {
    if (this.#at + batch.length > FILE_BYTES) this.#at = 0;
    for (let done = 0; done < batch.length;) {
      const left = batch.length - done;
      const { bytesWritten } = await writeAt(this.#file, batch, done, left, this.#at);
      done += bytesWritten;
      this.#at += bytesWritten;
    }
  }
}
