// The real system: files by node:fs, and the monotonic clock.
import { existsSync, readdirSync } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, readFile, rename, rm } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { awaitDescriptor } from './await-descriptor.ts';
import type { FileTree, TreeSystem } from './file-tree.ts';
import { lockFolder } from './folder-lock.ts';
import { freeBytesReader, makeFolder, syncFolder } from './folders.ts';
import { openLogFiles } from './log/log-thread.ts';
import type { DiskSystem, Files, OpenFile } from './system.ts';

const FLAGS = { read: 'r', write: 'r+', create: 'w+' } as const;

const files: Files = {
  makeFolder,
  list: (folder) => awaitDescriptor(folder, () => readdir(folder)),
  open: async (path, how) =>
    openFile(await awaitDescriptor(path, () => open(path, FLAGS[how], 0o600))),
  rename: (from, to) => rename(from, to),
  remove: (path) => rm(path, { force: true }),
  syncFolder,
  freeBytes: freeBytesReader(),
};

export const diskSystem: DiskSystem = {
  clock: {
    now: () => performance.now(),
    after: (delayMs, callback) => {
      // A timer must not keep the process alive.
      const timer = setTimeout(callback, delayMs).unref();
      return () => clearTimeout(timer);
    },
  },
  files,
  lockFolder,
  openLogFiles: () => openLogFiles(files),
};

const tree: FileTree = {
  exists: (path) => existsSync(path),
  entries: (folder) => readdirSync(folder, { withFileTypes: true }),
  readText: (path) => awaitDescriptor(path, () => readFile(path, 'utf8')),
  makeFolders: async (path) => void (await mkdir(path, { recursive: true, mode: 0o700 })),
  move: (from, to) => rename(from, to),
  remove: (path) => rm(path, { recursive: true, force: true }),
};

export const treeSystem: TreeSystem = { ...diskSystem, tree };

function openFile(handle: FileHandle): OpenFile {
  return {
    size: async () => (await handle.stat()).size,
    read: async (at, count) => {
      const block = new Uint8Array(count);
      let filled = 0;
      while (filled < count) {
        const { bytesRead } = await handle.read(block, filled, count - filled, at + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return block.subarray(0, filled);
    },
    write: async (at, bytes) => {
      for (let done = 0; done < bytes.length;) {
        done += (await handle.write(bytes, done, bytes.length - done, at + done)).bytesWritten;
      }
    },
    sync: () => handle.sync(),
    truncate: (bytes) => handle.truncate(bytes),
    close: () => handle.close(),
  };
}
