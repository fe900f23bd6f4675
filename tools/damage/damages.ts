// Lists the possible damages to the files in a folder: a bit flips, a file is cut, emptied or
// deleted, or an older copy of it comes back.
import {
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';

export interface Scope {
  /** One bit is flipped in every `every`th byte, */
  readonly every: number;
  /** starting with this one. */
  readonly from: number;
}

export interface Damage {
  readonly name: string;
  readonly path: string;
  /** A second run undoes a flip. */
  readonly isFlip?: true;
  /** Damages a copy of the folder. */
  readonly run: (folder: string) => void;
}

const BLOCK_BYTES = 512;
/** LevelDB's messages, locks, and the file for the next segment contain no data. */
const IGNORED = /(^|\/)(LOG|LOG\.old|LOCK|lock|spare)$/;

export function listDamages(folder: string, scope: Scope): readonly Damage[] {
  let byte = 0;
  return filesIn(folder).flatMap((path) => {
    const size = lengthOf(readFileSync(join(folder, path)));
    const flips: Damage[] = [];
    for (let at = 0; at < size; at++) {
      if (byte++ % scope.every === scope.from % scope.every && byte > scope.from) {
        flips.push(flip(path, at));
      }
    }
    const cuts: Damage[] = [];
    for (let at = 0; at < size; at += BLOCK_BYTES) cuts.push(cut(path, at));
    const older = olderOf(folder, path);
    return [...flips, ...cuts, remove(path), ...(older === undefined ? [] : [older])];
  });
}

/** Segments end in zeros, which contain no data. */
function lengthOf(bytes: Uint8Array): number {
  return Math.min(bytes.length, bytes.findLastIndex((byte) => byte !== 0) + 2);
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .filter((path) => !IGNORED.test(path))
    .sort();
}

function flip(path: string, at: number): Damage {
  return {
    name: `one bit of byte ${at} of ${path} flipped`,
    path,
    isFlip: true,
    run: (folder) => {
      const bytes = readFileSync(join(folder, path));
      bytes[at] = (bytes[at] ?? 0) ^ (1 << (at % 8));
      writeFileSync(join(folder, path), bytes);
    },
  };
}

function cut(path: string, at: number): Damage {
  return {
    name: `${path} cut at ${at}`,
    path,
    run: (folder) => truncateSync(join(folder, path), at),
  };
}

function remove(path: string): Damage {
  return { name: `${path} gone`, path, run: (folder) => rmSync(join(folder, path)) };
}

/** The file as it was when the folder was half written. */
function olderOf(folder: string, path: string): Damage | undefined {
  const older = join(`${folder}-older`, path);
  if (!existsSync(older)) return undefined;
  return {
    name: `an older copy of ${path}`,
    path,
    run: (copy) => copyFileSync(older, join(copy, path)),
  };
}
