// Carries the traffic between the members, in a thread of its own.
//
// The drill's main thread runs a dozen workers, and is busy with their TLS handshakes after each
// failover. Proxies in that thread would delay every commit, until the workers time out and connect
// again. A real network does not slow down with its clients.
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { Network } from '../network.ts';

/** For each member: the port of its proxy to each other member, by that member's own port. */
export type Routes = Readonly<Record<string, Readonly<Record<number, number>>>>;

export interface Cut {
  readonly id: string;
  readonly isCut: boolean;
}

const parent = parentPort as MessagePort;
const ports: Readonly<Record<string, number>> = workerData;
const ids = Object.keys(ports);
const network = new Network(ids, (id) => ports[id]);

async function routesOf(id: string): Promise<readonly [string, Routes[string]]> {
  const proxies = Object.entries(await network.open(id));
  const routes = proxies.map(([to, address]) => [ports[to], Number(address.split(':')[1])]);
  return [id, Object.fromEntries(routes)];
}

parent.postMessage(Object.fromEntries(await Promise.all(ids.map(routesOf))));
parent.on('message', ({ id, isCut }: Cut) => {
  for (const other of ids) {
    network.trouble(id, other, { isCut });
    network.trouble(other, id, { isCut });
  }
  parent.postMessage('done');
});
