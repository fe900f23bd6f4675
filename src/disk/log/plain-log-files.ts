// Writes a log with the calls that all other files use as well: where there is no thread for it,
// and in simulations.
import type { Files, LogFile, LogFiles, OpenFile } from '../system.ts';

export function plainLogFiles(files: Files): LogFiles {
  let memory = new Uint8Array(64 * 1024);
  return {
    open: async (path) => plainLogFile(await files.open(path, 'write')),
    rename: (from, to) => files.rename(from, to),
    syncFolder: (path) => files.syncFolder(path),
    room: (bytes) => {
      if (bytes > memory.length) memory = new Uint8Array(Math.max(bytes, 1024 * 1024));
      return memory.subarray(0, bytes);
    },
    lastSyncMs: undefined,
    close: async () => undefined,
  };
}

export function plainLogFile(file: OpenFile): LogFile {
  return {
    write: async (at, bytes) => {
      await file.write(at, bytes);
      await file.sync();
    },
    close: () => file.close(),
  };
}
