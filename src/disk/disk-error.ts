// Turns errors of the system into errors that say what could not be done, why, and what to do.
import { CoxswainError, type ErrorCode } from '../errors.ts';

/** A problem with a disk or a folder that its owner can solve. */
interface Trouble {
  readonly codes: readonly string[];
  /**
   * LevelDB passes on the text of the system's error, without its code. C libraries word it
   * differently.
   */
  readonly text?: RegExp;
  readonly error?: ErrorCode;
  readonly advice: string;
}

const TROUBLES: readonly Trouble[] = [
  {
    codes: ['EDQUOT'],
    text: /quota exceeded/i,
    error: 'ERR_DISK_FULL',
    advice: 'The quota of this user or directory is used up: raise it, or remove other files',
  },
  {
    codes: ['ENOSPC'],
    text: /No space left|not enough space/i,
    error: 'ERR_DISK_FULL',
    advice: 'The disk is full: free some space, or move this directory to a larger disk',
  },
  {
    codes: ['EROFS'],
    text: /Read-only file system/i,
    advice:
      'The disk can only be read: mount it with write access. If it became read-only by itself, ' +
      'it has probably failed: see the system log',
  },
  {
    codes: ['ENOLCK', 'ENOSYS'],
    text: /No locks available|Function not implemented/i,
    advice:
      'The file system has no lock service, so nobody can tell whether the directory is open ' +
      'elsewhere: start the lock service of the network share, or use a local disk',
  },
  {
    codes: ['EACCES', 'EPERM'],
    text: /Permission denied|Operation not permitted/i,
    advice: 'Give the user of this process permission to read and write there',
  },
  {
    codes: ['ERR_ACCESS_DENIED'],
    advice:
      'The permission model of Node.js disables fsync, without which nothing is durable: start ' +
      'this process without --permission',
  },
  {
    codes: ['ENOTDIR', 'EEXIST', 'EISDIR'],
    text: /Not a directory|Is a directory/i,
    advice: 'Something else has that name: remove it, or use another path',
  },
  {
    codes: ['EBUSY', 'EXDEV'],
    advice:
      'If that is a mount point, move its files away, and mount only the whole data directory',
  },
  { codes: ['ENAMETOOLONG'], text: /name too long/i, advice: 'Use a shorter path' },
  {
    codes: ['ELOOP'],
    text: /symbolic links/i,
    advice: 'A symbolic link leads to itself: correct it',
  },
  {
    codes: ['EMFILE', 'ENFILE'],
    text: /Too many open files|No file descriptors/i,
    advice: 'Raise the limit on open files (ulimit -n)',
  },
  {
    codes: ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP'],
    text: /Invalid argument|not supported/i,
    advice: 'The file system lacks something that a store needs: use a local disk',
  },
];

/**
 * `what` completes "could not …". The code is ERR_DISK_FULL if there was no room, and otherwise
 * ERR_STORE_FAILED. A CoxswainError is returned as it is.
 */
export function diskError(what: string, cause: unknown): CoxswainError {
  if (cause instanceof CoxswainError) return cause;
  const { message = String(cause) } = (cause ?? {}) as { message?: string };
  const trouble = troubleOf(cause);
  const advice = trouble === undefined ? '' : `. ${trouble.advice}`;
  const text = `could not ${what}: ${message}${advice}`;
  return new CoxswainError(trouble?.error ?? 'ERR_STORE_FAILED', text, { cause });
}

/** Linux's EBADMSG and EUCLEAN, with which ext4 and XFS report damage. Node.js has no names. */
const DAMAGE_ERRNOS: readonly unknown[] = [-74, -117];

/**
 * True if a file is gone, or the disk cannot return its bytes. Bad sectors give EIO, and so does a
 * wrong checksum in ZFS and Btrfs.
 */
export function isLost(cause: unknown): boolean {
  const { code, errno } = (cause ?? {}) as NodeJS.ErrnoException;
  const isCorrupt = process.platform === 'linux' && DAMAGE_ERRNOS.includes(errno);
  return code === 'ENOENT' || code === 'EIO' || isCorrupt;
}

/** Like `diskError`, for a file that the store has written, and needs. Its loss is damage. */
export function readError(what: string, cause: unknown): CoxswainError {
  if (!isLost(cause)) return diskError(what, cause);
  return damaged(`could not ${what}: ${(cause as Error).message}`, cause);
}

/** Resolves with undefined if the call fails because its file is lost. */
export function unlessLost<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((cause: unknown) => (isLost(cause) ? undefined : Promise.reject(cause)));
}

function troubleOf(cause: unknown): Trouble | undefined {
  const { code = '', message = '' } = (cause ?? {}) as { code?: string; message?: string };
  const byCode = TROUBLES.find(({ codes }) => codes.includes(code));
  return byCode ?? TROUBLES.find(({ text }) => text?.test(message));
}

/** Does the error have one of these codes of the system, or LevelDB's text for one? */
export function isTrouble(cause: unknown, ...codes: readonly string[]): boolean {
  return troubleOf(cause)?.codes.some((code) => codes.includes(code)) ?? false;
}

/** ERR_STORE_CORRUPT, with what is wrong and what an operator can do. */
export function damaged(what: string, cause?: unknown): CoxswainError {
  const advice =
    'Keep this data directory: it may have the last copy of some data. If the other members have ' +
    'a majority, move it aside, and add this member again with an empty one. Otherwise use ' +
    '`coxswain log recover`, or restore a backup';
  return new CoxswainError('ERR_STORE_CORRUPT', `${what}. ${advice}`, { cause });
}
