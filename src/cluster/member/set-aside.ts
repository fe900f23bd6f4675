// Moves a damaged store into a subdirectory `damaged-TIME`, where `coxswain log` can still read it.
// The data directory itself stays, because it may be a mount point.
import { join } from 'node:path';
import { diskError, type TreeSystem } from '../../disk/index.ts';

const MOVED = ['vote', 'segments', 'snapshots', 'birth.json', 'cluster.json', 'machines.json'];
/** Its name while the parts are moved. Half a store must never be opened. */
const UNFINISHED = 'damaged.partial';
export const DAMAGED_COPY: RegExp = /^damaged-\d{8}T\d+Z$/;

/** Resolves with the path of the subdirectory. */
export async function setStoreAside(
  folder: string,
  wallMs: number,
  system: TreeSystem,
): Promise<string> {
  const { files, lockFolder, tree } = system;
  const unfinished = join(folder, UNFINISHED);
  const path = join(folder, `damaged-${new Date(wallMs).toISOString().replace(/[-:.]/g, '')}`);
  const lock = await lockFolder?.(folder);
  try {
    await tree.makeFolders(unfinished);
    await files.syncFolder(folder);
    for (const name of MOVED.filter((each) => tree.exists(join(folder, each)))) {
      await tree.move(join(folder, name), join(unfinished, name));
    }
    await files.syncFolder(unfinished);
    await files.syncFolder(folder);
    await tree.move(unfinished, path);
    await files.syncFolder(folder);
    return path;
  } catch (cause) {
    throw diskError(`move the damaged data in ${folder} aside`, cause);
  } finally {
    await lock?.close();
  }
}

/** Completes a move that a crash has interrupted. */
export async function finishSettingAside(
  folder: string,
  wallMs: number,
  system: TreeSystem,
): Promise<void> {
  if (system.tree.exists(join(folder, UNFINISHED))) await setStoreAside(folder, wallMs, system);
}
