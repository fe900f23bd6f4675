// One member. A single HTTP server carries the application's requests and the members' frames.
// `openCluster` reads its other options, such as the members, from COXSWAIN_* variables.
import { createServer } from 'node:http';
import { openCluster } from 'coxswain/cluster';
import { Shop } from './shop.ts';
import { storageOpener } from './storage.ts';
import { WebSocketTransport } from './websocket-transport.ts';

const { COXSWAIN_ID, COXSWAIN_NAME, PORT, POSTGRES_URL, RAFT_SECRET = '' } = process.env;

const server = createServer();
const cluster = await openCluster({
  machines: { shop: Shop },
  createTransport: () => new WebSocketTransport(server, RAFT_SECRET),
  openStorage: storageOpener(POSTGRES_URL, `${COXSWAIN_NAME}_${COXSWAIN_ID}`),
  // The log is this short only so that the example compacts it, and sends snapshots.
  node: { snapshot: { everyEntries: 40, keepEntries: 10 } },
});
server.on('request', cluster.handler).listen(Number(PORT), '127.0.0.1');

for (const event of ['SIGTERM', 'disconnect']) {
  process.once(event, () => cluster.close().then(() => process.exit()));
}
