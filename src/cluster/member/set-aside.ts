// Moves a damaged store into a subdirectory `damaged-TIME`, where `coxswain log` can still read it.
// The data directory itself stays, because it may be a mount point.
import { existsSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { diskError, diskSystem } from '../../disk/index.ts';

const MOVED = ['vote', 'segments', 'snapshots', 'birth.json', 'cluster.json', 'machines.json'];
/** Its name while the parts are moved. Half a store must never be opened. */
const UNFINISHED = 'damaged.partial';

/** Resolves with the path of the subdirectory. */
export async function setStoreAside(folder: string, wallMs: number): Promise<string> {
  const { files, lockFolder } = diskSystem;
  const unfinished = join(folder, UNFINISHED);
  const path = join(folder, `damaged-${new Date(wallMs).toISOString().replace(/[-:.]/g, '')}`);
  const lock = await lockFolder?.(folder);
  try {
    await mkdir(unfinished, { recursive: true, mode: 0o700 });
    await files.syncFolder(folder);
    for (const name of MOVED.filter((each) => existsSync(join(folder, each)))) {
      await rename(join(folder, name), join(unfinished, name));
    }
    await files.syncFolder(unfinished);
    await files.syncFolder(folder);
    await rename(unfinished, path);
    await files.syncFolder(folder);
    return path;
  } catch (cause) {
    throw diskError(`move the damaged data in ${folder} aside`, cause);
  } finally {
    await lock?.close();
  }
}

/** Completes a move that a crash has interrupted. */
export async function finishSettingAside(folder: string, wallMs: number): Promise<void> {
  if (existsSync(join(folder, UNFINISHED))) await setStoreAside(folder, wallMs);
}
