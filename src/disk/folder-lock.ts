// Gives a folder to one owner at a time, among processes, worker threads and parts of one program,
// and by whatever path they open it. It belongs to the owner until that closes it or its process
// ends.
//
// LevelDB's own lock is not enough. It identifies a folder by the text of its path. Besides, it is
// a POSIX lock: a process loses it as soon as anything in that process opens and closes the same
// file, which LevelDB itself does when it refuses a second open. A lock by flock(2) belongs to the
// open file instead. Node.js has no such call, but the command `flock` can lock a file for it.
//
// A process without that command locks two LevelDB databases instead. Neither kind of lock sees the
// other, so they meet at one name, which is either a file or a folder:
//
//   lock-in-process   a file: the notice of an owner by flock. No release can open a database there
//                     a folder: a database. From then on, owners by flock lock the databases too
//
// A package with a native lock, such as fs-native-extensions, cannot replace this code: earlier
// releases do not see its lock, and would open a directory that is in use.
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { mkdir, readFile, realpath, rm, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Level } from 'level';
import { CoxswainError } from '../errors.ts';
import { closeAll } from './close-all.ts';
import { diskError } from './disk-error.ts';
import { isVisiblyLocked, leaveNotice, readNotice, removeNotice } from './flock-notice.ts';
import { levelError } from './level-error.ts';
import { runProgram } from './run-program.ts';
import type { FolderLock } from './system.ts';

// Plain descriptors, because an unreferenced FileHandle is closed, and its lock is lost.
const openFile = promisify(fs.open);
const closeFile = promisify(fs.close);
const write = promisify(fs.write);
const sync = promisify(fs.fdatasync);
const fileStat = promisify(fs.fstat);
const giveFile = promisify(fs.fchown);

const NAME = 'lock';
const IN_PROCESS = 'lock-in-process';
const IN_SYSTEM = 'lock-in-system';
const READ_WRITE = fs.constants.O_RDWR | fs.constants.O_CREAT;
/** How often to try if somebody removes the file meanwhile, or a signal ends `flock`. */
const ATTEMPTS = 5;

/** A lock in the making. */
interface PendingLock {
  /** The path as the caller knows it. */
  readonly folder: string;
  readonly place: string;
  readonly file: fs.Stats;
  /** What must be closed to unlock, in this order. */
  readonly held: { close(): Promise<void> }[];
}

/**
 * Locks an existing folder. Rejects with ERR_STORE_LOCKED when it has an owner, and with
 * ERR_STORE_FAILED or ERR_DISK_FULL when that cannot be found out.
 */
export async function lockFolder(folder: string): Promise<FolderLock> {
  try {
    const place = await placeOf(resolve(folder));
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      const lock = await tryLock(folder, place);
      if (lock !== undefined) return lock;
    }
  } catch (cause) {
    throw diskError(`lock ${folder}`, cause);
  }
  throw isOpen(folder);
}

/**
 * The path without symbolic links. Some, such as `/proc/1/root`, lead to places that have no other
 * path here, or whose path means another folder here.
 */
async function placeOf(path: string): Promise<string> {
  const found = await stat(path);
  const real = await realpath(path).catch(() => path);
  const other = await stat(real).catch(() => undefined);
  return other?.ino === found.ino && other.dev === found.dev ? real : path;
}

/** Undefined if the file was removed meanwhile. Others would then lock a new one. */
async function tryLock(folder: string, place: string): Promise<FolderLock | undefined> {
  const path = join(place, NAME);
  const file = await openFile(path, READ_WRITE, 0o600);
  const held: { close(): Promise<void> }[] = [{ close: () => closeFile(file) }];
  try {
    const byFlock = process.platform === 'linux' ? await askFlock(folder, file) : undefined;
    if (byFlock === false) throw isOpen(folder);
    const ours = await fileStat(file);
    const found = await stat(path).catch(() => undefined);
    if (found?.ino === ours.ino && found.dev === ours.dev) {
      const claim = { folder, place, file: ours, held };
      await (byFlock ? excludeOthersWithoutFlock(claim) : lockWithoutFlock(claim));
      const token = await leaveToken(file, place);
      return { check: () => checkToken(folder, path, token), close: () => closeAll(held) };
    }
  } catch (cause) {
    await closeAll(held);
    throw cause;
  }
  await closeAll(held);
  return undefined;
}

/** Returns whether this process has the lock now. Undefined if the command `flock` is missing. */
async function askFlock(folder: string, file: number): Promise<boolean | undefined> {
  for (let attempt = 1; ; attempt++) {
    const ended = await runProgram('flock', ['-n', '3'], file);
    if (ended === undefined) return undefined;
    const { complaint, status } = ended;
    if (status === 0) return true;
    // BusyBox also ends with 1 after an error, which it prints. Other lines are from the loader.
    if (status === 1 && !/^\S*flock: /m.test(complaint)) return false;
    if (/No locks available/i.test(complaint)) {
      throw Object.assign(new Error(`ENOLCK: ${complaint}`), { code: 'ENOLCK' });
    }
    // Ctrl-C and process managers also signal the children of a process.
    if (status === null && attempt < ATTEMPTS) continue;
    const how = status === null ? 'was ended by a signal' : `failed with status ${status}`;
    const text =
      `could not find out whether ${folder} is open elsewhere: the command flock ${how}` +
      `${complaint && ` (${complaint})`}. Repair that command, or take it off the PATH`;
    throw new CoxswainError('ERR_STORE_FAILED', text);
  }
}

/** This and `lockWithoutFlock` both leave their trace before they look, so one sees the other. */
async function excludeOthersWithoutFlock(claim: PendingLock): Promise<void> {
  const notice = join(claim.place, IN_PROCESS);
  if (await leaveNotice(notice, claim.file.ino)) {
    claim.held.unshift({ close: () => removeNotice(notice) });
    if (!fs.existsSync(join(claim.place, IN_SYSTEM))) return;
    await claim.held.shift()?.close();
  }
  await lockByLevelDb(claim, await loadLevel(claim.place, 'flock'));
}

async function lockWithoutFlock(claim: PendingLock): Promise<void> {
  const { file, folder, place } = claim;
  const notice = join(place, IN_PROCESS);
  const requireFree = async () => {
    const state = await readNotice(notice, file.ino);
    if (state !== 'free') throw state === 'held' ? isOpen(folder) : mayBeOpen(folder);
  };
  // A process that is refused leaves no database behind, which later owners would have to lock.
  await requireFree();
  if (process.platform === 'linux' && (await isVisiblyLocked(file))) throw isOpen(folder);
  const Database = await loadLevel(place, 'no flock');
  await mkdir(join(place, IN_SYSTEM), { recursive: true });
  await requireFree();
  await removeNotice(notice);
  await lockByLevelDb(claim, Database);
}

/**
 * Locks the folder with two empty databases. LevelDB has one table of locks for all threads of a
 * process. If this process has the folder, the first database is refused, and only its own lock is
 * lost by that. The second one, which no other part of this process opens, keeps other processes
 * out.
 */
async function lockByLevelDb(
  { folder, held, place }: PendingLock,
  Database: typeof Level,
): Promise<void> {
  for (const name of [IN_PROCESS, IN_SYSTEM]) {
    const path = join(place, name);
    const database = await openEmpty(path, Database).catch(async (error) => {
      // An owner by flock has left its notice just now, and is about to lock the databases.
      if (error.cause?.code === 'EEXIST') return undefined;
      if (error.code !== 'ERR_STORE_CORRUPT') throw error;
      // A power cut has left an incomplete database. It never contains anything.
      await rm(path, { recursive: true });
      return openEmpty(path, Database);
    });
    if (database === undefined) throw isOpen(folder);
    held.unshift(database);
  }
}

/** LevelDB has a native part, which programs without it must not miss. */
async function loadLevel(place: string, has: 'flock' | 'no flock'): Promise<typeof Level> {
  try {
    return (await import('level')).Level;
  } catch (cause) {
    throw has === 'flock' ? cannotTestDatabases(place, cause) : noWayToLock(place, cause);
  }
}

async function openEmpty(path: string, Database: typeof Level): Promise<Level | undefined> {
  const database = new Database(path);
  try {
    await database.open();
    return database;
  } catch (cause) {
    const error = levelError(path, cause);
    if (error.code === 'ERR_STORE_LOCKED') return undefined;
    throw error;
  }
}

/**
 * Leaves a random text in the file. On a network share, locks may not reach other machines, but an
 * owner there would overwrite the text.
 */
async function leaveToken(file: number, place: string): Promise<string> {
  const token = randomUUID();
  await write(file, Buffer.from(token), 0, token.length, 0);
  await sync(file);
  if (process.geteuid?.() === 0) await giveToMember(file, place);
  return token;
}

/**
 * Gives the file to the user of the member, who must be able to open it later, when root runs a
 * tool. That user has written the vote file. The folder itself may be a volume, which often belongs
 * to root.
 */
async function giveToMember(file: number, place: string): Promise<void> {
  const vote = await stat(join(place, 'vote')).catch(() => undefined);
  const { gid, uid } = vote ?? (await stat(place));
  await giveFile(file, uid, gid).catch(() => undefined);
}

async function checkToken(folder: string, path: string, token: string): Promise<void> {
  // That the file is missing, or cannot be read for a moment, does not prove another owner.
  const found = await readFile(path, 'latin1').catch(() => token);
  if (found === token) return;
  const text =
    `${folder} was opened by another process while this one had it: its file system does not ` +
    'keep locks. Use a local disk, or make sure that one process at a time uses the data directory';
  throw new CoxswainError('ERR_STORE_LOCKED', text);
}

/**
 * A third kind of lock would not help: a process that locks the folder by `flock` or by LevelDB
 * could not see it, and two owners would destroy the log.
 */
function noWayToLock(place: string, cause: unknown): CoxswainError {
  const advice =
    process.platform === 'linux'
      ? 'the command flock was not found, and the package level, which is the fallback, cannot ' +
        'be loaded. Put flock (util-linux or BusyBox) on the PATH, or'
      : 'this system has no command flock, and the package level, which is the fallback, ' +
        'cannot be loaded. Install it, and';
  const bundle =
    'keep level out of your bundle (esbuild: --external:level; ' +
    "Next.js: serverExternalPackages: ['coxswain'])";
  const text = `could not lock ${place}: ${advice} ${bundle}`;
  return new CoxswainError('ERR_STORE_FAILED', text, { cause });
}

function cannotTestDatabases(place: string, cause: unknown): CoxswainError {
  const text =
    `could not find out whether ${place} is open elsewhere: a process without the command flock ` +
    'has used it, and the package level, which can test its lock, cannot be loaded. If no such ' +
    `process is running, remove ${IN_PROCESS} and ${IN_SYSTEM} from the data directory`;
  return new CoxswainError('ERR_STORE_FAILED', text, { cause });
}

function mayBeOpen(folder: string): CoxswainError {
  const text =
    `${folder} may be open in another container or on another host, and this process lacks ` +
    'the command flock to find out. Put flock on the PATH. If its last owner has ended, you can ' +
    `also remove the file ${IN_PROCESS} from the data directory`;
  return new CoxswainError('ERR_STORE_LOCKED', text, { retryable: true });
}

function isOpen(folder: string): CoxswainError {
  const text = `${folder} is already open, in this process or in another one: close it there first`;
  return new CoxswainError('ERR_STORE_LOCKED', text, { retryable: true });
}
