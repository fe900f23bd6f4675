// The host of a member from `openCluster`: a folder and ports, or memory for `':memory:'`.
import type { Server } from 'node:http';
import { readFolderLabel } from '../../disk/index.ts';
import { FileStorage } from '../../file-storage/index.ts';
import { MemoryNetwork, MemoryStorage } from '../../memory/index.ts';
import { compressed, TcpTransport } from '../../tcp/index.ts';
import { processGauge } from '../machines/process-gauge.ts';
import type { ClusterSettings } from '../options/check-options.ts';
import { FolderFiles } from './folder-files.ts';
import type { MemberHost } from './member-host.ts';
import { OldFiles } from './old-files.ts';
import { checkMemberPort, closeServer, listenForHttp } from './ports.ts';
import { ProcessClaim } from './process-claim.ts';
import { finishSettingAside, setStoreAside } from './set-aside.ts';

export function systemHost(settings: ClusterSettings): MemberHost {
  const { clock, compression, folder, healFromPeers, logger, memoryBytes, self, tcp } = settings;
  const gauge = processGauge(memoryBytes);
  if (folder === undefined) {
    const network = new MemoryNetwork({ clock, maxFrameBytes: tcp.maxFrameBytes });
    const openStorage = async () => new MemoryStorage();
    return {
      gauge,
      files: undefined,
      openStorage,
      createTransport: () => network.transport(self.id),
    };
  }
  const claim = new ProcessClaim(settings);
  const ignored = (problem: string) => logger.warn({}, problem);
  let server: Server | undefined;
  return {
    gauge,
    files: new FolderFiles(folder, ignored),
    oldFiles: new OldFiles(folder),
    openStorage: () => FileStorage.open(folder),
    setStoreAside: healFromPeers ? () => setStoreAside(folder, clock.wallMs()) : undefined,
    createTransport: () => {
      const transport = new TcpTransport(tcp);
      return compression ? compressed(transport, { clock }) : transport;
    },
    readLabel: () => readFolderLabel(folder, ignored),
    occupy: (endpoints, start) =>
      claim.take(async () => {
        await checkMemberPort(settings, folder);
        server = await listenForHttp(settings, endpoints);
        await finishSettingAside(folder, clock.wallMs());
        await start();
      }),
    release: async () => {
      await closeServer(server);
      claim.release();
    },
  };
}
