// Damages the files of a member.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Changes one bit in place, as a running member must see it. */
export function flipAt(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes[at] = (bytes[at] as number) ^ 1;
  writeFileSync(path, bytes.subarray(0, at + 1), { flag: 'r+' });
}

export const filesOf = (data: string, part = 'segments') =>
  readdirSync(join(data, part))
    .filter((name) => name !== 'spare')
    .sort()
    .map((name) => join(data, part, name));

/** Damages the first record or block that has this text, and returns its file. */
export function flipText(data: string, text: string, part = 'segments'): string {
  const path = filesOf(data, part).find((each) => readFileSync(each).includes(text));
  if (path === undefined) throw new Error(`no file in ${part} has ${text}`);
  flipAt(path, readFileSync(path).indexOf(text));
  return path;
}
