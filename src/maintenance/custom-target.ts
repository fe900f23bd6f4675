// The target of a restore for a member with the option `openStorage`. Such a storage cannot be
// moved into place, so it is filled where it is, while its data directory is marked as unfinished.
import { join } from 'node:path';
import type { Storage } from '../contracts/index.ts';
import {
  CUSTOM_STORAGE,
  checkFolder,
  diskError,
  openCustomStorage,
  treeSystem,
  UNFINISHED_RESTORE,
  writeFolderLabel,
  writeStorageRecord,
} from '../disk/index.ts';
import { incarnationText } from '../formats/index.ts';
import { storeCall } from '../host/index.ts';
import { checkArgument, FUNCTION } from '../lib/check-arguments.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { type MemberStore, targetOf } from './folder.ts';
import type { StagedTarget } from './staged-target.ts';
import { type OpenStorage, openMember } from './stored-member.ts';

/** Writes nothing before `open` is called. Rejects with ERR_INVALID_OPTION. */
export async function customTarget(
  to: MemberStore,
  openStorage: (directory: string) => Promise<Storage>,
): Promise<StagedTarget> {
  checkArgument('openStorage', openStorage, FUNCTION);
  checkFolder(to);
  await targetOf(to);
  const open = () => openCustomStorage(to, openStorage);
  let begun: Promise<void> | undefined;
  return {
    open: () => {
      begun ??= begin(to, open);
      return begun.then(open);
    },
    finish: async (label) => {
      try {
        const [{ identity }, storage] = await openMember(open);
        await storage.close();
        if (identity === undefined) {
          throw invalidArgument('openStorage must open the same storage each time it is called');
        }
        const stores = [incarnationText(identity.incarnation)];
        await writeStorageRecord(to, { id: identity.id, stores });
        await writeFolderLabel(to, label);
        await treeSystem.tree.remove(join(to, UNFINISHED_RESTORE));
        await treeSystem.files.syncFolder(to);
      } catch (cause) {
        throw diskError(`complete the restore in ${to}`, cause);
      }
    },
  };
}

/** Marks the directory. If the storage cannot be used, the directory stays empty. */
async function begin(folder: string, open: OpenStorage): Promise<void> {
  const { files, tree } = treeSystem;
  // Checking the source takes long, and a member may have started here meanwhile.
  await targetOf(folder);
  await files.makeFolder(join(folder, UNFINISHED_RESTORE)).catch((cause: unknown) => {
    throw diskError(`create ${folder}`, cause);
  });
  try {
    const storage = await open();
    const load = storeCall('load', () => storage.log.load());
    const { last, meta } = await load.finally(() => storage.close());
    if (meta === undefined && last.index === 0) return;
    throw invalidArgument('the storage from openStorage is not empty; accepted: an empty one');
  } catch (error) {
    for (const name of [CUSTOM_STORAGE, UNFINISHED_RESTORE]) await tree.remove(join(folder, name));
    throw error;
  }
}
