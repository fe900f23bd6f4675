// Shows a lock by flock(2) to processes that lack the command `flock`, and so cannot test it.
//
// The owner leaves a file that names its process, and removes it before it unlocks. If it is
// killed, the file stays. Another process may then ignore the file only with proof: the folder is a
// copy, or the owner was among the processes that it can see, and has ended.
import { open, readdir, readFile, readlink, stat, unlink } from 'node:fs/promises';

export type FlockState = 'free' | 'held' | 'unknown';

interface FlockOwner {
  /** The inode of the locked file. */
  readonly inode: number;
  /** The boot and the namespace in which `pid` has its meaning. */
  readonly scope: string | undefined;
  readonly pid: number;
  /** Tells the owner from a later process with the same id. */
  readonly started: string | undefined;
}

/** The caller must have the lock. Returns false if a folder is at `path`. */
export async function leaveNotice(path: string, inode: number): Promise<boolean> {
  const { pid } = process;
  const owner: FlockOwner = { inode, pid, scope: await scopeOfIds(), started: await startOf(pid) };
  await removeNotice(path);
  const file = await open(path, 'wx').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST' && error.code !== 'EISDIR') throw error;
  });
  if (file === undefined) return false;
  // A member must be able to start on a full disk. An empty file keeps others out too.
  await file.writeFile(JSON.stringify(owner)).catch(() => undefined);
  await file.close();
  return true;
}

/** Leaves a folder at `path` alone. */
export async function removeNotice(path: string): Promise<void> {
  await unlink(path).catch(async (error: unknown) => {
    if ((await stat(path).catch(() => undefined))?.isFile()) throw error;
  });
}

export async function readNotice(path: string, inode: number): Promise<FlockState> {
  let owner: Partial<FlockOwner>;
  try {
    owner = Object(JSON.parse(await readFile(path, 'utf8')));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'ENOENT' || code === 'EISDIR' ? 'free' : 'unknown';
  }
  if (owner.inode === undefined || owner.pid === undefined) return 'unknown';
  if (owner.inode !== inode) return 'free';
  if (owner.scope === undefined || owner.scope !== (await scopeOfIds())) return 'unknown';
  const started = await startOf(owner.pid);
  if (started !== undefined) return started === owner.started ? 'held' : 'free';
  // /proc may hide the processes of other users.
  return exists(owner.pid) ? 'unknown' : 'free';
}

/**
 * Looks for an owner from before 0.3, which leaves no notice. Linux shows the locks of each open
 * file, but only for the processes of this user and this container.
 */
export async function isVisiblyLocked(file: { ino: number; dev: number }): Promise<boolean> {
  const list = (path: string) => readdir(path).catch((): string[] => []);
  for (const pid of (await list('/proc')).filter((name) => /^\d+$/.test(name))) {
    for (const descriptor of await list(`/proc/${pid}/fd`)) {
      const path = `/proc/${pid}/fd/${descriptor}`;
      // `stat` on any other file could hang on a network share.
      if (!(await readlink(path).catch(() => '')).endsWith('/lock')) continue;
      const found = await stat(path).catch(() => undefined);
      if (found?.ino !== file.ino || found.dev !== file.dev) continue;
      if (/^lock:.*FLOCK/m.test(await textOf(`/proc/${pid}/fdinfo/${descriptor}`))) return true;
    }
  }
  return false;
}

async function scopeOfIds(): Promise<string | undefined> {
  const boot = (await textOf('/proc/sys/kernel/random/boot_id')).trim();
  const namespace = await readlink('/proc/self/ns/pid').catch(() => '');
  return boot === '' || namespace === '' ? undefined : `${boot} ${namespace}`;
}

/** The fields `state` and `starttime` are the 3rd and the 22nd in proc_pid_stat(5). */
async function startOf(pid: number): Promise<string | undefined> {
  const text = await textOf(`/proc/${pid}/stat`);
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return fields[0] === 'Z' ? 'ended' : fields[19];
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

async function textOf(path: string): Promise<string> {
  try {
    return await readFile(path, 'latin1');
  } catch {
    return '';
  }
}
