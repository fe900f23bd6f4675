// Lets a restore fill a data directory as if in one step. The store is written and verified in a
// subdirectory, which is removed last. The data directory itself may be a mount point, so it cannot
// be renamed into place.
import { join } from 'node:path';
import {
  checkFolder,
  diskError,
  type FolderLabel,
  treeSystem,
  UNFINISHED_RESTORE,
  writeFolderLabel,
} from '../disk/index.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { type MemberStore, targetOf } from './folder.ts';
import type { OpenTarget } from './stored-member.ts';

export interface StagedTarget {
  readonly open: OpenTarget;
  /** Makes the closed store usable. */
  readonly finish: (label: FolderLabel) => Promise<void>;
}

/** Writes nothing before `open` is called. Rejects like `targetOf`. */
export async function stagedTarget(to: MemberStore): Promise<StagedTarget> {
  const direct = await targetOf(to);
  if (typeof to !== 'string') return { open: direct, finish: async () => undefined };
  checkFolder(to);
  let staged: OpenTarget | undefined;
  return {
    open: async (source) => {
      // Checking the source takes long, and a member may have started here meanwhile.
      if (staged === undefined) await targetOf(to);
      staged ??= await targetOf(join(to, UNFINISHED_RESTORE));
      return staged(source);
    },
    finish: (label) =>
      moveIntoPlace(to, label).catch((cause: unknown) => {
        throw diskError(`complete the restore in ${to}`, cause);
      }),
  };
}

async function moveIntoPlace(folder: string, label: FolderLabel): Promise<void> {
  const { files, tree } = treeSystem;
  const stage = join(folder, UNFINISHED_RESTORE);
  // A member of an earlier release starts in spite of the subdirectory.
  if (tree.exists(join(folder, 'vote'))) {
    await tree.remove(stage);
    throw invalidArgument(`${folder} is not empty: a member has started there during the restore`);
  }
  await writeFolderLabel(folder, label);
  for (const name of await files.list(stage)) {
    // A member that is being refused may hold the lock.
    if (name === 'lock' && tree.exists(join(folder, name))) continue;
    await files.rename(join(stage, name), join(folder, name));
  }
  await files.syncFolder(folder);
  await tree.remove(stage);
  await files.syncFolder(folder);
}
