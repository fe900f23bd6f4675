// The subfolder in which the processes that share a member's folder find each other. Only its owner
// may enter it or use its sockets, which is why they need no token. It holds no data.
//
//   processes/ORDER-PID-RANDOM   the socket of each process
//   processes/holder             a symbolic link to the socket of the last one that took the lock
//   processes/lock               belongs to the process that runs the member
//
// The member has a lock of its own. This one is held for longer, until the member's ports are
// closed too, so that a successor finds them free.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, lstatSync } from 'node:fs';
import {
  chmod,
  type FileHandle,
  lstat,
  open,
  readdir,
  readlink,
  rename,
  rm,
  stat,
  symlink,
} from 'node:fs/promises';
import type { Server, Socket } from 'node:net';
import { join } from 'node:path';
import { diskError, diskSystem, type FolderLock, makeFolder } from '../../disk/index.ts';
import { CoxswainError } from '../../errors.ts';
import { invalidArgument, messageOf } from '../../lib/error-helpers.ts';

const SUBFOLDER = 'processes';
const HOLDER = 'holder';
const SOCKET_NAME = /^(\d+)-(\d+)-[\da-f]+$/;
/** macOS allows 103 bytes, and Linux 107. */
const MAX_PATH_BYTES = 103;
const MAX_NAME_BYTES = 30;

export class SocketFolder {
  /** The name of this process's socket. */
  readonly name: string;
  readonly order: number;
  readonly #path: string;
  /** Is open only if the path is too long for a socket. */
  readonly #handle: FileHandle | undefined;
  /** Is set while connections may be waiting that were made when the socket was open to others. */
  #distrust: NodeJS.Immediate | undefined;

  /** Rejects with ERR_INVALID_OPTION, ERR_ACCESS_DENIED, ERR_DISK_FULL or ERR_STORE_FAILED. */
  static async open(folder: string): Promise<SocketFolder> {
    const path = join(folder, SUBFOLDER);
    const isLong = Buffer.byteLength(path) + 1 + MAX_NAME_BYTES > MAX_PATH_BYTES;
    if (isLong && !existsSync('/proc/self/fd')) {
      throw invalidArgument(
        `the path ${folder} is too long for the sockets of a shared directory. Pass a shorter ` +
          'one in data, which may be a symbolic link',
      );
    }
    try {
      await makeFolder(path);
      await keepOthersOut(path);
      const orders = (await readdir(path)).map((name) => Number(SOCKET_NAME.exec(name)?.[1] ?? 0));
      const order = Math.max(0, ...orders) + 1;
      return new SocketFolder(path, order, isLong ? await open(path, 'r') : undefined);
    } catch (cause) {
      throw diskError(`open ${path}`, cause);
    }
  }

  private constructor(path: string, order: number, handle: FileHandle | undefined) {
    this.#path = path;
    this.#handle = handle;
    this.order = order;
    // Processes in different containers may have the same id.
    this.name = `${order}-${process.pid}-${randomBytes(4).toString('hex')}`;
  }

  get holderPath(): string {
    return this.pathOf(HOLDER);
  }

  /** A path for `connect` and `listen`. */
  pathOf(name: string): string {
    return join(this.#handle === undefined ? this.#path : `/proc/self/fd/${this.#handle.fd}`, name);
  }

  /** The socket gets its name when it listens. So one that refuses a connection is left over. */
  async listen(server: Server): Promise<void> {
    const early = `${this.name}.new`;
    try {
      // Without `exclusive`, the socket would belong to the primary process of node:cluster.
      await once(server.listen({ path: this.pathOf(early), exclusive: true }), 'listening');
      await chmod(join(this.#path, early), 0o600);
      await rename(join(this.#path, early), join(this.#path, this.name));
      server.prependListener('connection', (socket) => this.#admit(socket));
    } catch (cause) {
      const message =
        `could not listen at a socket in ${this.#path}: ${messageOf(cause)}. ` +
        'The option shared needs a local disk';
      throw new CoxswainError('ERR_TRANSPORT', message, { cause });
    }
  }

  /**
   * `chmod -R` may open the folder and the socket to other users at any time, and Node.js cannot
   * tell who has connected. So the modes are put right, and every connection is dropped until the
   * backlog is empty. The other processes connect again.
   */
  #admit(socket: Socket): void {
    const wasOpen = restrict(join(this.#path, this.name), 0o600);
    restrict(this.#path, 0o700);
    if (!wasOpen && this.#distrust === undefined) return;
    socket.destroy();
    clearImmediate(this.#distrust);
    // The event loop polls between these two, and would accept a connection that waits.
    this.#distrust = setImmediate(() => {
      this.#distrust = setImmediate(() => {
        this.#distrust = undefined;
      });
    });
  }

  /** The names of all other sockets. */
  async others(): Promise<readonly string[]> {
    const names = await readdir(this.#path).catch((cause: unknown) => {
      throw diskError(`read ${this.#path}`, cause);
    });
    return names.filter((name) => SOCKET_NAME.test(name) && name !== this.name);
  }

  /** The id of the process that took the lock last. */
  async holderPid(): Promise<string | undefined> {
    return SOCKET_NAME.exec(await readlink(join(this.#path, HOLDER)).catch(() => ''))?.[2];
  }

  /** Resolves with undefined if another process has the lock. */
  tryLock(): Promise<FolderLock | undefined> {
    return tryLock(this.#path);
  }

  /** Points the link at this process, which must have the lock. */
  async announce(): Promise<void> {
    const early = join(this.#path, `${HOLDER}.new`);
    try {
      await rm(early, { force: true });
      await symlink(this.name, early);
      await rename(early, join(this.#path, HOLDER));
    } catch (cause) {
      throw diskError(`create a link in ${this.#path}`, cause);
    }
  }

  /** Resolves with an error if the link no longer leads to the socket of this process. */
  async checkAnnounced(): Promise<CoxswainError | undefined> {
    const link = join(this.#path, HOLDER);
    const isLost = await Promise.all([readlink(link), stat(link)]).then(
      ([target]) => target !== this.name,
      // That it cannot be read for a moment does not prove that it is gone.
      ({ code }: NodeJS.ErrnoException) => code === 'ENOENT',
    );
    if (!isLost) return undefined;
    const message =
      `files in ${this.#path} were deleted or replaced, so no process can reach this member. ` +
      'Start this process again, and keep cleaning jobs out of that directory';
    return new CoxswainError('ERR_TRANSPORT', message);
  }

  /** A socket that stays does no harm, so this never rejects. */
  async remove(name: string): Promise<void> {
    await rm(join(this.#path, name), { force: true }).catch(() => undefined);
  }

  /** Call it when the server is closed, and nothing connects any more. */
  async close(): Promise<void> {
    await this.remove(this.name);
    await this.#handle?.close();
  }
}

/** Resolves with undefined if somebody else has the folder. */
export async function tryLock(folder: string): Promise<FolderLock | undefined> {
  try {
    return await diskSystem.lockFolder?.(folder);
  } catch (error) {
    if ((error as CoxswainError).code === 'ERR_STORE_LOCKED') return undefined;
    throw error;
  }
}

/** Takes away the rights of other users. Returns true if they could write. */
function restrict(path: string, mode: number): boolean {
  let found = 0;
  try {
    found = lstatSync(path).mode;
    if ((found & 0o077) !== 0) chmodSync(path, mode);
  } catch {
    // `checkAnnounced` reports a socket that was deleted.
  }
  return (found & 0o022) !== 0;
}

/** A copy of the folder, or `chmod -R`, may have opened it to others. */
async function keepOthersOut(path: string): Promise<void> {
  const found = await lstat(path);
  if (!found.isDirectory() || found.uid !== process.geteuid?.()) {
    const what = found.isDirectory() ? `belongs to the user ${found.uid}` : 'is a link';
    const message =
      `${path} ${what}. Run all processes that share the directory as one user. If none is ` +
      'running, you can also delete it: it holds no data';
    throw new CoxswainError('ERR_ACCESS_DENIED', message);
  }
  if ((found.mode & 0o077) !== 0) await chmod(path, 0o700);
}
