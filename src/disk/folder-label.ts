// The file `cluster.json` in a folder that `recover` has made. The store knows its cluster only by
// a hash, and does not know where its data came from. Earlier releases ignore the file.
import { join } from 'node:path';
import type { FileTree } from './file-tree.ts';
import { jsonFileText, readJsonFile, replaceFile } from './small-files.ts';

const FILE = 'cluster.json';
const FORMAT = 1;

export interface FolderLabel {
  /** The name of the cluster. */
  readonly name: string;
  /** The id of the cluster from whose data `recover` has made this directory. */
  readonly restoredFrom: string;
  /** The restore has discarded later entries on purpose. */
  readonly isPointInTime?: true;
}

/** Resolves with undefined if the folder has no label. Rejects with ERR_STORE_CORRUPT. */
export function readFolderLabel(
  folder: string,
  warn: (problem: string) => void,
  tree?: FileTree,
): Promise<FolderLabel | undefined> {
  const isLabel = ({ name, restoredFrom }: Partial<FolderLabel>) =>
    typeof name === 'string' && typeof restoredFrom === 'string';
  return readJsonFile(join(folder, FILE), FORMAT, isLabel, warn, tree);
}

export function writeFolderLabel(folder: string, label: FolderLabel): Promise<void> {
  return replaceFile(join(folder, FILE), jsonFileText({ format: FORMAT, ...label }));
}
