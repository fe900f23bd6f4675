// Everything that a member does with its data directory, on a real disk or a simulated one.
import { join } from 'node:path';
import {
  readFolderLabel,
  type TreeSystem,
  UNFINISHED_RESTORE,
  unfinishedRestore,
} from '../../disk/index.ts';
import { FileStorage } from '../../file/index.ts';
import type { ClusterSettings } from '../options/settings.ts';
import { warnOfDamagedCopies } from './damaged-copies.ts';
import { FolderFiles } from './folder-files.ts';
import type { MemberHost } from './member-host.ts';
import { OldFiles } from './old-files.ts';
import { finishSettingAside, setStoreAside } from './set-aside.ts';

export interface DataDirectory
  extends Pick<
    MemberHost,
    'bootstrapRefusal' | 'files' | 'oldFiles' | 'openStorage' | 'readLabel' | 'setStoreAside'
  > {
  /** Completes what a crash has interrupted. Call this before the member starts. */
  readonly prepare: () => Promise<void>;
}

export function dataDirectory(
  folder: string,
  { clock, healFromPeers, logger }: Pick<ClusterSettings, 'clock' | 'healFromPeers' | 'logger'>,
  system: TreeSystem,
): DataDirectory {
  const ignored = (problem: string) => logger.warn({}, problem);
  const setAside = async () => {
    const path = await setStoreAside(folder, clock.wallMs(), system);
    await warnOfDamagedCopies(folder, system, logger);
    return path;
  };
  return {
    files: new FolderFiles(folder, ignored, system),
    oldFiles: new OldFiles(folder, system),
    openStorage: () => FileStorage.open(folder, { system }),
    setStoreAside: healFromPeers ? setAside : undefined,
    readLabel: () => readFolderLabel(folder, ignored, system.tree),
    prepare: async () => {
      // The other members of a restored cluster are empty, so healing would wait for ever.
      if (system.tree.exists(join(folder, UNFINISHED_RESTORE))) throw unfinishedRestore(folder);
      await finishSettingAside(folder, clock.wallMs(), system);
      await warnOfDamagedCopies(folder, system, logger);
    },
  };
}
