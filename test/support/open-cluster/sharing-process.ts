// Opens a shared folder, as a process or as a thread, and tells its parent when it is ready.
import { parentPort } from 'node:worker_threads';
import { openCluster } from 'coxswain/cluster';

const cluster = await openCluster({ ...JSON.parse(process.argv[2] ?? ''), shared: true });
await cluster.ready();
if (parentPort === null) process.once('disconnect', () => process.exit()).send?.('ready');
else parentPort.postMessage('ready');
