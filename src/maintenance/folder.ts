// Opens members' folders for the tools. Storages create folders that do not exist, which a tool
// must not do by mistake.
import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { type BackupStore, backupFolder, isUrl } from '../backups/index.ts';
import type { Storage } from '../contracts/index.ts';
import {
  CUSTOM_STORAGE,
  diskSystem,
  type FolderLock,
  UNFINISHED_RESTORE,
  unfinishedRestore,
} from '../disk/index.ts';
import { type CoxswainError, printable } from '../errors.ts';
import { FileStorage } from '../file/index.ts';
import { invalidOption } from '../host/index.ts';
import { withMethods } from '../lib/check-arguments.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { withoutUndefined } from '../lib/without-undefined.ts';
import { Archive } from './archive/archive.ts';
import { isArchive, listArchive } from './archive/archive-listing.ts';
import { folderSource } from './archive/archive-source.ts';
import { type OnFetched, StoreSource } from './archive/store-source.ts';
import { backupFile } from './backup-file.ts';
import { openReadOnly } from './read-only-folder.ts';
import type { OpenStorage, OpenTarget } from './stored-member.ts';

/**
 * The path of a directory that `FileStorage` or `LevelStorage` has written, or of a file that
 * `RaftNode.backup` has written, or of a directory of scheduled backups, or a function that opens a
 * storage. Scheduled backups may also be read from `s3://BUCKET/PREFIX`.
 */
export type MemberStore = string | OpenStorage;

/** A member's folder contains at least one of these. */
const PARTS = ['vote', 'segments', 'log', 'snapshots', UNFINISHED_RESTORE];
/** A folder of backups may have other things with these names. */
const COMMON_NAMES = ['log', 'snapshots'];
/**
 * An empty folder may contain these: new volumes have the first, and a refused start may leave the
 * second.
 */
const NOTHING = ['lost+found', 'lock'];
/** How many folders inside a wrong one are looked at for members. */
const MAX_SEARCHED = 100;

/**
 * Opens the folder of a member, of either kind, and writes nothing there but its lock. It also
 * opens a file that `RaftNode.backup` has written. Rejects with ERR_INVALID_OPTION if the path
 * contains no member's data. Calls `warn` if the disk is read-only, because nobody can tell then
 * whether the member is running.
 */
export async function memberFolder(
  path: string,
  warn: (text: string) => Promise<void>,
  source?: string,
): Promise<OpenStorage> {
  const archive = await archiveAt(path, source);
  if (archive !== undefined) return openerOf(archive);
  if (source !== undefined) {
    throw invalidArgument(`--source needs a directory of scheduled backups, and ${path} is none`);
  }
  const backup = await backupFile(path);
  if (backup !== undefined) return backup;
  const names = await list(path);
  if (!isOfMember(names)) throw invalidArgument(await whyNoMember(path, names));
  return async () => {
    let lock: FolderLock | undefined;
    try {
      lock = await diskSystem.lockFolder?.(path);
    } catch (error) {
      const { cause } = error as CoxswainError;
      if ((cause as { code?: string } | undefined)?.code !== 'EROFS') throw error;
      const text = `${printable(path)} is on a read-only disk and cannot be locked`;
      await warn(`${text}: if its member is running elsewhere, these results may be wrong\n`);
    }
    return openReadOnly(path, lock);
  };
}

export function isStore(from: unknown): from is BackupStore {
  return withMethods('list').accepts(from);
}

/** Undefined unless `from` has scheduled backups. The caller must release the archive. */
export async function archiveAt(
  from: unknown,
  source: string | undefined,
  onFetched?: OnFetched,
): Promise<Archive | undefined> {
  if (isStore(from)) return archiveIn(sourceIn(from, onFetched), source);
  if (typeof from === 'string' && isUrl(from)) {
    return archiveIn(new StoreSource(backupFolder(from), from, onFetched), source);
  }
  const isFolder =
    typeof from === 'string' && (await stat(from).catch(() => undefined))?.isDirectory();
  const names = isFolder ? await list(from) : [];
  const telling = names.filter((name) => !COMMON_NAMES.includes(name));
  if (isOfMember(telling) || !isArchive(names)) return undefined;
  return new Archive(await listArchive(folderSource(from as string), names, source));
}

function sourceIn(store: BackupStore, onFetched?: OnFetched): StoreSource {
  if (typeof store.openObject === 'function') return new StoreSource(store, 'store', onFetched);
  throw invalidArgument('the store cannot be read, because it lacks the method openObject');
}

async function archiveIn(store: StoreSource, source: string | undefined): Promise<Archive> {
  try {
    const names = await store.list();
    if (isArchive(names)) return new Archive(await listArchive(store, names, source));
    if (store.title.endsWith('.backup')) {
      throw invalidArgument(
        `${store.title} names a single backup, but a URL must name a directory of scheduled ` +
          `backups. Use ${dirname(store.title)}, or download the file and give its path`,
      );
    }
    throw invalidArgument(`there are no scheduled backups directly under ${store.title}/`);
  } catch (error) {
    await store.release();
    throw error;
  }
}

/** It holds nothing until it is called, and closing its storage releases the archive. */
export async function openerOf(archive: Archive): Promise<OpenSource> {
  await archive.release();
  return Object.assign(() => wholeArchive(archive).catch(archive.abandon), { archive });
}

/** For tools that only show the log, and so lose nothing through an unreadable newest backup. */
export async function sourceToShow(from: MemberStore | BackupStore): Promise<OpenSource> {
  const open = await sourceOf(from);
  const { archive } = open;
  if (archive === undefined) return open;
  const until = archive.entries.last + 1;
  return Object.assign(() => wholeArchive(archive, until).catch(archive.abandon), { archive });
}

/** The longest log without a gap that ends at the last archived entry. */
async function wholeArchive(archive: Archive, until?: number): Promise<Storage> {
  const { last } = await archive.cutAt(withoutUndefined({ until }));
  const first = archive.entries.ranges.at(-1)?.first ?? last;
  const backup = await archive
    .backupUpTo({ index: first })
    .catch(() => archive.backupUpTo({ index: last }));
  return archive.storageOf({ backup, last });
}

export type OpenSource = OpenStorage & { readonly archive?: Archive };

function isOfMember(names: readonly string[]): boolean {
  return names.some((name) => PARTS.includes(name));
}

/** People mistype a path, or stop a level above or below a member's folder. */
async function whyNoMember(path: string, names: readonly string[]): Promise<string> {
  const isMissing = (await stat(path).catch(() => undefined)) === undefined;
  const none = `${path} contains no member's data`;
  if (isMissing) return `${none}: the directory ${resolve(path)} does not exist`;
  if (names.includes(CUSTOM_STORAGE)) {
    return (
      `${path} belongs to a member with the option openStorage. For a LevelStorage, give ` +
      `${join(path, CUSTOM_STORAGE)}. For any other storage, use coxswain/maintenance in a ` +
      'program, and pass a function that opens the storage'
    );
  }
  const hasMember = async (folder: string) => isOfMember(await readdir(folder).catch(() => []));
  if (PARTS.includes(basename(path)) && (await hasMember(dirname(path)))) {
    return `${none}: it is a part of the member's data directory ${dirname(path)}`;
  }
  const inside: string[] = [];
  for (const name of names.slice(0, MAX_SEARCHED)) {
    if (await hasMember(join(path, name))) inside.push(join(path, name));
  }
  return inside.length === 0 ? none : `${none}: give one of ${inside.sort().join(', ')}`;
}

/** The store from which a tool reads. Warnings become warnings of the process. */
export async function sourceOf(from: MemberStore | BackupStore): Promise<OpenSource> {
  if (isStore(from)) return openerOf(await archiveIn(sourceIn(from), undefined));
  checkStore('from', from);
  if (typeof from !== 'string') return from;
  return memberFolder(from, async (text) => process.emitWarning(text.trim()));
}

/**
 * The store that a tool fills. A new folder is of the same kind as the source, or one for
 * `FileStorage` if the source is in no folder. Rejects with ERR_INVALID_OPTION if it is not empty.
 */
export async function targetOf(to: MemberStore): Promise<OpenTarget> {
  checkStore('to', to);
  // The host's function may accept something else.
  if (typeof to !== 'string') return () => to();
  if (isUrl(to)) throw invalidArgument('the new data directory must be a local path, not a URL');
  const names = await list(to);
  if (names.includes(UNFINISHED_RESTORE)) throw invalidArgument(unfinishedRestore(to).message);
  const name = names.find((each) => !NOTHING.includes(each));
  if (name !== undefined) throw invalidArgument(`${to} is not empty: it contains ${name}`);
  return (source) => source.openNew?.(to) ?? FileStorage.open(to);
}

function checkStore(name: string, value: unknown): void {
  if (typeof value === 'string' || typeof value === 'function') return;
  throw invalidOption(
    name,
    value,
    'the path of a data directory, or a function that opens a storage',
  );
}

async function list(path: string): Promise<readonly string[]> {
  try {
    return await readdir(path);
  } catch (cause) {
    const { code, message } = cause as { code?: string; message?: string };
    if (code === 'ENOENT') return [];
    throw invalidArgument(`${path} cannot be read as a directory: ${message}`);
  }
}
