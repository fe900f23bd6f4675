// Moves a member's folder from LevelStorage to FileStorage, in place. The vote file decides which
// of them can open the folder, and is replaced last, in one step. Before that, the folder is as it
// was for LevelStorage. Afterwards, all of it is there for FileStorage.
//
// Both storages keep snapshots in the same files, so these stay where they are.
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { LogEntry, LogStore, Storage, StoredLog } from '../contracts/index.ts';
import { type DiskSystem, diskError, type Files } from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import { FileStorage } from '../file/index.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { checkSound } from './copy-member.ts';
import { Findings } from './findings.ts';
import { readEntries } from './stored-member.ts';
import { inspect } from './verify.ts';

const VOTE = 'vote';
/** The new vote file until it replaces the old one. */
const NEW_VOTE = 'vote-converted';
const SEGMENTS = 'segments';

/**
 * Converts the folder, which `source` has open and locked. Calls `made` with the path of each new
 * file and folder before they count. Closes nothing.
 */
export async function convertFolder(
  folder: string,
  source: Storage,
  { clock, files }: DiskSystem,
  made: (path: string) => Promise<void>,
): Promise<StoredLog> {
  const stored = await checkSource(folder, source);
  const system = { clock, files: withNewVote(files, folder) };
  const open = () => FileStorage.open(folder, { system });
  try {
    await clear(folder, files);
    await copyLog(source.log, stored, open);
    await compareLogs(source.log, stored, open);
    const segments = join(folder, SEGMENTS);
    const names = await files.list(segments);
    const paths = [segments, ...names.map((name) => join(segments, name)), join(folder, NEW_VOTE)];
    for (const path of paths) await made(path);
  } catch (cause) {
    await clear(folder, files).catch(() => undefined);
    throw diskError(`convert ${folder}`, cause);
  }
  return stored;
}

/** After this, FileStorage opens the folder, and LevelStorage refuses it. */
export async function replaceVote(folder: string, files: Files): Promise<void> {
  try {
    await files.rename(join(folder, NEW_VOTE), join(folder, VOTE));
    await files.syncFolder(folder);
  } catch (cause) {
    throw diskError(`replace the vote file in ${folder}`, cause);
  }
}

async function checkSource(folder: string, source: Storage): Promise<StoredLog> {
  const findings = new Findings();
  const { stored } = await inspect(source, findings);
  checkSound(folder, findings.list);
  if (stored?.meta !== undefined) return stored;
  throw invalidArgument(
    `no member has used ${folder}: open a new data directory with FileStorage instead`,
  );
}

/** The files for FileStorage, whose vote file has another name until all is done. */
function withNewVote(files: Files, folder: string): Files {
  const old = join(folder, VOTE);
  const other = join(folder, NEW_VOTE);
  return {
    ...files,
    list: async (path) => {
      const names = (await files.list(path)).filter((name) => name !== VOTE);
      return names.map((name) => (name === NEW_VOTE ? VOTE : name));
    },
    open: (path, how) => files.open(path === old ? other : path, how),
  };
}

/**
 * Removes what an interrupted conversion has left. That is durable before the new log counts,
 * because new segments sync the same folder.
 */
async function clear(folder: string, files: Files): Promise<void> {
  const segments = join(folder, SEGMENTS);
  await files.makeFolder(segments);
  for (const name of await files.list(segments)) await files.remove(join(segments, name));
  await files.remove(join(folder, NEW_VOTE));
}

async function copyLog(
  from: LogStore,
  { base, hardState, last, meta }: StoredLog,
  open: () => Promise<Storage>,
): Promise<void> {
  const to = await open();
  try {
    await to.log.load();
    if (base.index > 0) await to.log.write({ reset: base });
    for await (const entries of readEntries(from, base.index + 1, last.index + 1)) {
      await to.log.write({ entries });
    }
    await to.log.write({ hardState, ...(meta === undefined ? {} : { meta }) });
  } finally {
    await to.close();
  }
}

/** Reads the copy again. Rejects with ERR_STORE_FAILED if anything is different. */
async function compareLogs(
  from: LogStore,
  stored: StoredLog,
  open: () => Promise<Storage>,
): Promise<void> {
  const { base, last } = stored;
  const copy = await open();
  try {
    const { meta, ...found } = await copy.log.load();
    const { meta: known, ...expected } = stored;
    if (!isDeepStrictEqual(found, expected) || !isSameBytes(meta, known))
      throw differs('its state');
    for await (const entries of readEntries(from, base.index + 1, last.index + 1)) {
      await compareEntries(entries, copy.log);
    }
  } finally {
    await copy.close();
  }
}

async function compareEntries(entries: readonly LogEntry[], copy: LogStore): Promise<void> {
  const first = entries[0]?.index ?? 0;
  for await (const found of readEntries(copy, first, first + entries.length)) {
    for (const entry of found) {
      const known = entries[entry.index - first];
      if (known === undefined || !isSame(entry, known)) throw differs(`entry ${entry.index}`);
    }
  }
}

function isSame(one: LogEntry, other: LogEntry): boolean {
  const isSameHead =
    one.index === other.index && one.term === other.term && one.timeMs === other.timeMs;
  return isSameHead && one.kind === other.kind && isSameBytes(one.body, other.body);
}

function isSameBytes(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  return Buffer.compare(one, other) === 0;
}

function differs(what: string): CoxswainError {
  const text = `the copy of the log differs from the log at ${what}: the disk may be failing`;
  return new CoxswainError('ERR_STORE_FAILED', text);
}
