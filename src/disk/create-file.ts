// Creates a file in a subdirectory of a store, even if a cleanup job has removed that subdirectory.
import { dirname } from 'node:path';
import type { Files, OpenFile } from './system.ts';

export async function createFile(files: Files, path: string): Promise<OpenFile> {
  try {
    return await files.open(path, 'create');
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ENOENT') throw cause;
    // Without the data directory itself, its volume may be gone, and this fails.
    await files.list(dirname(dirname(path)));
    await files.makeFolder(dirname(path));
    return files.open(path, 'create');
  }
}
