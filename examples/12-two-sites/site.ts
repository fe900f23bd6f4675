// One site as a process of its own: the program to copy. It keeps its keys in a folder, and
// exchanges them with one other site.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { HttpCarrier } from 'coxswain/carriers';
import { FileVersionStore } from 'coxswain/file';
import { KvClient } from 'coxswain/kv';
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import { createApi } from './api.ts';

function need(name: string): string {
  const value = process.env[name];
  if (value === undefined || value === '') throw new Error(`${name} is not set`);
  return value;
}

const [site, peer] = [need('SITE'), need('PEER')];
const address = process.env['PEER_ADDRESS'];

const store = await FileVersionStore.open(need('DATA'), { site: `${site}@1` });
const { machine } = store;
const options = { proposer: store, machine, namespace: 'shop', by: site };
const receiver = new VersionReceiver<unknown>(options);
const carrier = new HttpCarrier({ secrets: { [peer]: need('SECRET') } });
const engine = new SyncEngine({
  proposer: store,
  machine,
  receivers: [receiver],
  carrier,
  // Without an address this site waits for the other one to call.
  peers: [{ site: peer, addresses: address === undefined ? [] : [address] }],
});
// From here on the writes of this site can be told from those of an earlier copy of its folder. So
// clients are let in now, and not before.
await engine.start();

const api = createApi(new KvClient<unknown>(options), receiver.conflicts, engine);
const server = createServer((request, response) => {
  carrier.handler(request, response, () => void api(request, response));
});
server.listen(Number(process.env['PORT'] ?? 0), '127.0.0.1', () => {
  const { port } = server.address() as AddressInfo;
  console.log(`${site}: http://127.0.0.1:${port}`);
  process.send?.(port);
});

async function stop(): Promise<void> {
  server.close();
  await engine.close();
  await store.close();
  process.exit(0);
}

process.once('SIGTERM', () => void stop());
process.once('SIGINT', () => void stop());
