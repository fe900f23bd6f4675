// Registered servers shut down in turn with the guide's handler for SIGTERM, while a client sends
// them calls that cannot be retried.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { openCluster } from '../../../src/cluster/index.ts';
import { LoadBalancer, type NodeCall } from '../../../src/services/index.ts';
import { Activities } from './activities.ts';
import type { DeployedSite } from './deployed-site.ts';

const GUIDE = new URL('../../../docs/guide/web-service.md', import.meta.url);
const SERVERS = 7;
const CALLERS = 16;
const CALL_MS = 10;

type Terminate = () => Promise<void>;

const post: NodeCall<string> = async ({ address }, signal) =>
  (await fetch(address, { method: 'POST', signal })).text();

export async function shutDownServers(site: DeployedSite): Promise<void> {
  const [last, ...others] = await Promise.all(
    Array.from({ length: SERVERS }, (_, at) => startServer(site, `checkout-${at}`)),
  );
  await using client = await openCluster({ ...site.credentials, urls: site.urls });
  const nodes = client.services.view('checkout');
  await nodes.ready();
  const balancer = new LoadBalancer({ nodes });
  const calls = new Activities(site);
  for (let count = 0; count < CALLERS; count++) {
    calls.repeat('a balanced POST', 0, async () => void (await balancer.run(post)));
  }
  for (const terminate of others) {
    await calls.advance();
    await terminate();
  }
  await calls.stop();
  await last?.();
  for (const line of calls.lines()) console.log(line);
}

async function startServer({ credentials, urls }: DeployedSite, id: string): Promise<Terminate> {
  const server = createServer((_, response) => setTimeout(() => response.end(), CALL_MS));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const cluster = await openCluster({ ...credentials, urls });
  await cluster.services.register({ service: 'checkout', id, address });
  const [sample] = /^process\.once\('SIGTERM'[^`]*/m.exec(readFileSync(GUIDE, 'utf8')) ?? [];
  if (sample === undefined) throw new Error(`${GUIDE} has no handler for SIGTERM`);
  return new Promise((resolve) => {
    const signals = { once: (_: string, terminate: Terminate) => resolve(terminate) };
    new Function('cluster', 'server', 'process', sample)(cluster, server, signals);
  });
}
