// A temporary file for what a restore has fetched. It loses its name as soon as it is open, so no
// customer's data stays behind, however the process ends.
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { diskError } from '../../disk/index.ts';

export type Extent = readonly [position: number, bytes: number];

export class Spool {
  #file: Promise<FileHandle> | undefined;
  #end = 0;

  async append(chunk: Uint8Array): Promise<Extent> {
    const position = this.#end;
    this.#end += chunk.length;
    this.#file ??= create();
    try {
      const file = await this.#file;
      for (let at = 0; at < chunk.length;) {
        at += (await file.write(chunk, at, chunk.length - at, position + at)).bytesWritten;
      }
    } catch (cause) {
      throw diskError(`keep fetched files in ${tmpdir()} (the variable TMPDIR)`, cause);
    }
    return [position, chunk.length];
  }

  async read([position, bytes]: Extent): Promise<Uint8Array> {
    const chunk = Buffer.alloc(bytes);
    await (await this.#file)?.read(chunk, 0, bytes, position);
    return chunk;
  }

  async close(): Promise<void> {
    // `append` has reported a failure to create the file.
    await (await this.#file?.catch(() => undefined))?.close();
  }
}

async function create(): Promise<FileHandle> {
  const path = join(tmpdir(), `coxswain-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  await unlink(path);
  return file;
}
