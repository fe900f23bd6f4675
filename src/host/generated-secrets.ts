// The secrets that the processes of one user share when none is configured: files in that user's
// home directory, which nobody else can read.
import { randomBytes } from 'node:crypto';
import { linkSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { invalidArgument, messageOf } from '../lib/error-helpers.ts';

/** `token` admits HTTP requests, and `secret` admits members. */
export type GeneratedName = 'token' | 'secret';

/** Lets a member that has its own tokens tell a caller what is wrong. */
export const GENERATED_PREFIX = 'generated-';

const CONTENT = /^[\x21-\x7e]{16,1024}$/;
const OTHER_USERS = 0o007;

/** Returns undefined if there is no such file, or if this process cannot use it. */
export function findGenerated(name: GeneratedName): string | undefined {
  try {
    return read(pathOf(name));
  } catch {
    return undefined;
  }
}

/** Creates a missing file. Throws ERR_INVALID_OPTION, which names the variable to set. */
export function ensureGenerated(name: GeneratedName): string {
  try {
    const path = pathOf(name);
    if (statSync(path, { throwIfNoEntry: false }) === undefined) create(path);
    requirePrivate(path);
    return read(path);
  } catch (error) {
    throw invalidArgument(
      `no ${name} is set, and the generated one cannot be used (${messageOf(error)}). Set ` +
        `COXSWAIN_${name.toUpperCase()}, which only openCluster reads, or the option ${name} ` +
        'to a random string of 16 characters or more, the same in all processes',
    );
  }
}

function pathOf(name: GeneratedName): string {
  const home = homedir();
  if (home === '') throw new Error('HOME is empty');
  return join(home, '.coxswain', name);
}

function read(path: string): string {
  const content = readFileSync(path, 'utf8').trim();
  if (!CONTENT.test(content)) throw new Error(`${path} is damaged; delete it`);
  return content;
}

/** The link appears whole, and fails if another process was first. */
function create(path: string): void {
  const content = GENERATED_PREFIX + randomBytes(24).toString('hex');
  const draft = `${path}.${randomBytes(6).toString('hex')}`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  try {
    writeFileSync(draft, `${content}\n`, { flag: 'wx', flush: true, mode: 0o600 });
    linkSync(draft, path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  } finally {
    rmSync(draft, { force: true });
  }
}

/** HOME may be a directory such as /tmp, in which another user has put the file. */
function requirePrivate(path: string): void {
  // Windows has no such modes, and keeps a home directory private by itself.
  if (process.geteuid === undefined) return;
  const { mode, uid } = statSync(path);
  if (uid !== process.geteuid()) throw new Error(`${path} belongs to another user`);
  if ((mode & OTHER_USERS) !== 0) throw new Error(`other users may use ${path}; delete it`);
}
