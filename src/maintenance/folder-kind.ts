// Tells which storage has written a member's folder.
import { join } from 'node:path';
import { type Files, unlessLost } from '../disk/index.ts';

/** `LevelStorage` or `FileStorage`. */
export type FolderKind = 'level' | 'file';

/** The format of the vote file that each storage writes. */
const FORMATS: ReadonlyMap<number | undefined, FolderKind> = new Map([
  [1, 'level'],
  [2, 'file'],
]);

/** The file has two slots, each with its format behind a checksum u64 and a length u32. */
const SLOTS_AT = [0, 4096];
const FORMAT_AT = 8 + 4;

/** The vote file decides, because a converted folder also has its old log. Without it, any log. */
export async function kindOf(folder: string, files: Files): Promise<FolderKind> {
  const names = await files.list(folder);
  const formats = (await unlessLost(readFormats(join(folder, 'vote'), files))) ?? [];
  const known = formats.map((format) => FORMATS.get(format)).find((kind) => kind !== undefined);
  if (known !== undefined) return known;
  // An interrupted conversion may have left an empty folder.
  const segments = names.includes('segments') ? await files.list(join(folder, 'segments')) : [];
  return segments.length > 0 || !names.includes('log') ? 'file' : 'level';
}

async function readFormats(path: string, files: Files): Promise<readonly (number | undefined)[]> {
  const file = await files.open(path, 'read');
  try {
    const formats: (number | undefined)[] = [];
    for (const at of SLOTS_AT) formats.push((await file.read(at + FORMAT_AT, 1))[0]);
    return formats;
  } finally {
    await file.close();
  }
}
