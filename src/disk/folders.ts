// Creates folders that survive a power cut, and tells how much space is free on their disk.
import { chmod, mkdir, open, rmdir, stat, statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { awaitDescriptor } from './await-descriptor.ts';
import { runProgram } from './run-program.ts';

const OWNER_ONLY = 0o700;
/** The codes of file systems that cannot sync folders, mostly network shares. */
const CANNOT_SYNC = ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'];

/**
 * Creates a folder and its parents, from the top, and makes all but the last one durable. If it
 * fails, it removes what it has created.
 */
export async function makeFolder(path: string): Promise<void> {
  const made: string[] = [];
  try {
    await makeOne(resolve(path), made);
  } catch (error) {
    // `rmdir` fails if somebody has put something there meanwhile.
    for (const folder of made.reverse()) await rmdir(folder).catch(() => undefined);
    throw error;
  }
}

async function makeOne(folder: string, made: string[]): Promise<void> {
  const parent = dirname(folder);
  const isThere = await isFolder(folder);
  if (!isThere && parent !== folder) {
    await makeOne(parent, made);
    // One at a time: with `recursive`, Node.js tries forever where no folder can be created.
    if (await makeNew(folder)) made.push(folder);
    // The umask of the process may have removed rights that the owner needs.
    await chmod(folder, OWNER_ONLY);
  }
  await syncFolder(parent).catch((error: { code?: string }) => {
    // Another user created the folder, and its parent is not readable for this one.
    if (!isThere || error.code !== 'EACCES') throw error;
  });
}

async function isFolder(path: string): Promise<boolean> {
  try {
    if ((await stat(path)).isDirectory()) return true;
  } catch (error) {
    const { code } = error as { code?: string };
    if (code === 'ENOENT') return false;
    throw error;
  }
  throw systemError('ENOTDIR', `${path} is not a directory`);
}

/** Returns false if somebody else has created the folder at the same time. */
async function makeNew(folder: string): Promise<boolean> {
  try {
    await mkdir(folder, OWNER_ONLY);
    return true;
  } catch (error) {
    const { code } = error as { code?: string };
    if (code === 'ENOENT')
      throw systemError(code, `cannot create a directory in ${dirname(folder)}`);
    if (code !== 'EEXIST' || !(await isFolder(folder))) throw error;
    return false;
  }
}

function systemError(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}

export async function syncFolder(path: string): Promise<void> {
  // Windows cannot sync folders, and does not need to.
  if (process.platform === 'win32') return;
  const folder = await awaitDescriptor(path, () => open(path, 'r'));
  try {
    await folder.sync();
  } catch (error) {
    if (!cannotSync(error)) throw error;
  } finally {
    await folder.close();
  }
}

/** True if the error only says that the file system cannot sync folders. */
export function cannotSync(error: unknown): boolean {
  return CANNOT_SYNC.includes((error as { code?: string }).code ?? '');
}

/** The block size of nearly every file system. */
const USUAL_BLOCK_BYTES = 4096;

/** Returns a function that tells the free bytes on the file system of a path. */
export function freeBytesReader(): (path: string) => Promise<number> {
  const known = new Map<string, Promise<number>>();
  return async (path) => {
    // Free blocks are counted in units of `frsize`. Older releases of Node.js only tell `bsize`,
    // the best length to read at a time. On some network and FUSE file systems that is many blocks.
    const found: { bavail: number; blocks: number; bsize: number; frsize?: number } =
      await statfs(path);
    const { bavail, blocks, bsize, frsize } = found;
    // Some FUSE and memory file systems report no size, and so no free blocks.
    if (blocks === 0) throw systemError('ENOTSUP', `the file system of ${path} has no known size`);
    if (frsize !== undefined) return bavail * frsize;
    if (bsize === USUAL_BLOCK_BYTES || process.platform !== 'linux') return bavail * bsize;
    const asked = known.get(path) ?? askBlockBytes(path, bsize);
    known.set(path, asked);
    return bavail * (await asked);
  };
}

async function askBlockBytes(path: string, bsize: number): Promise<number> {
  const asked = await runProgram('stat', ['-f', '-c', '%S', path]).catch(() => undefined);
  return Number(asked?.output) || bsize;
}
