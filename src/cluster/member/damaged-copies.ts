// Reminds the operator of the directories `damaged-*`. Each healing leaves one, and nothing but a
// purge deletes them, so a failing disk could fill up with them.
import { join } from 'node:path';
import type { Logger } from '../../contracts/index.ts';
import type { TreeSystem } from '../../disk/index.ts';
import { DAMAGED_COPY } from './set-aside.ts';

const MIB = 1024 * 1024;

export async function warnOfDamagedCopies(
  folder: string,
  system: TreeSystem,
  logger: Logger,
): Promise<void> {
  const copies = entriesIn(folder, system).filter(({ name }) => DAMAGED_COPY.test(name));
  const count = copies.length;
  if (count === 0) return;
  let bytes = 0;
  for (const { name } of copies) bytes += await bytesIn(join(folder, name), system);
  logger.warn(
    { count, bytes },
    `${folder} has ${count} damaged-* ${count === 1 ? 'directory' : 'directories'} with ` +
      `${(bytes / MIB).toFixed(1)} MiB of old data. Delete that data once this member is ready. ` +
      'If damage keeps coming back, replace the disk',
  );
}

async function bytesIn(folder: string, system: TreeSystem): Promise<number> {
  const sizeOf = async (path: string) => {
    const file = await system.files.open(path, 'read');
    return file.size().finally(() => file.close());
  };
  let bytes = 0;
  for (const entry of entriesIn(folder, system)) {
    const path = join(folder, entry.name);
    bytes += await (entry.isDirectory() ? bytesIn(path, system) : sizeOf(path).catch(() => 0));
  }
  return bytes;
}

/** Whatever cannot be read in a damaged copy is left out, and must not stop the member. */
function entriesIn(folder: string, { tree }: TreeSystem): ReturnType<typeof tree.entries> {
  try {
    return tree.entries(folder);
  } catch {
    return [];
  }
}
