// The file `birth.json` in a member's folder. Earlier releases ignore it.
import { join } from 'node:path';
import { readJsonFile, replaceFile } from '../../disk/index.ts';
import type { BirthRecord } from './birth.ts';

const FILE = 'birth.json';
const FORMAT = 1;

/** Rejects with ERR_STORE_CORRUPT. */
export function readBirthFile(folder: string): Promise<BirthRecord | undefined> {
  const isRecord = ({ birth, store }: Partial<BirthRecord>) =>
    typeof birth === 'string' && typeof store === 'string';
  return readJsonFile(join(folder, FILE), FORMAT, isRecord);
}

export function writeBirthFile(folder: string, { birth, store }: BirthRecord): Promise<void> {
  return replaceFile(join(folder, FILE), `${JSON.stringify({ format: FORMAT, store, birth })}\n`);
}
