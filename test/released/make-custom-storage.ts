// Writes custom-storage-0.6.tar.gz: `tsx make-custom-storage.ts FOLDER`, then pack `a`.
import { join } from 'node:path';
import { MemoryNetwork } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { LevelStorage } from 'coxswain/level';

const cluster = await openCluster({
  data: join(process.argv[2], 'a'),
  createTransport: () => new MemoryNetwork().transport('a'),
  openStorage: (directory) => LevelStorage.open(directory),
});
await cluster.keys('shop').set('limit', 7);
await cluster.close();
