// Two sites that write the same keys, over a line that breaks now and then. Each time, both have
// changed one key without knowing of each other, and a person has to decide.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { createMemoryCluster, type MemoryCluster } from 'coxswain';
import { HttpCarrier } from 'coxswain/carriers';
import { resolvers } from 'coxswain/conflicts';
import { KvClient, KvMachine, type KvProposer } from 'coxswain/kv';
import { SyncEngine, VersionReceiver } from 'coxswain/sync';

const SECRET = 'only-for-this-example';
const CONNECTED_MS = 15_000;
const BROKEN_MS = 12_000;
const UNDECIDED_MS = 10_000;
const WRITE_MS = 100;

class Site implements AsyncDisposable {
  readonly name: string;
  readonly keys: KvClient<unknown>;
  readonly receiver: VersionReceiver<unknown>;
  readonly engine: SyncEngine;
  readonly server: Server;
  isReachable = true;
  readonly #cluster: Pick<MemoryCluster<never, never>, 'close'>;

  /** Without the address of the other site, it waits to be asked. */
  static async open(name: string, other: string, address?: string): Promise<Site> {
    const machine = await KvMachine.create({ site: `${name}@1` });
    const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
    const node = await cluster.leader();
    const site = new Site(name, { site: other, address }, cluster, machine, node);
    await site.engine.start();
    site.server.listen(0, '127.0.0.1');
    await once(site.server, 'listening');
    return site;
  }

  private constructor(
    name: string,
    { address, site }: { readonly site: string; readonly address: string | undefined },
    cluster: Pick<MemoryCluster<never, never>, 'close'>,
    machine: KvMachine,
    proposer: KvProposer,
  ) {
    const options = { proposer, machine, namespace: 'shop', by: name };
    const carrier = new HttpCarrier({ secrets: { [site]: SECRET } });
    this.name = name;
    this.#cluster = cluster;
    this.keys = new KvClient(options);
    this.receiver = new VersionReceiver({ ...options, resolver: resolvers.manual() });
    this.engine = new SyncEngine({
      proposer,
      machine,
      carrier,
      receivers: [this.receiver],
      peers: [{ site, addresses: address === undefined ? [] : [address] }],
    });
    this.server = createServer((request, response) => {
      if (this.isReachable) carrier.handler(request, response);
      else response.writeHead(503).end('The line is broken.');
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.engine.close();
    this.server.closeAllConnections();
    this.server.close();
    await this.#cluster.close();
  }
}

export class Sites implements AsyncDisposable {
  readonly eu: Site;
  readonly #us: Site;
  readonly #end = new AbortController();
  readonly #work: Promise<unknown>;

  static async open(): Promise<Sites> {
    const us = await Site.open('us', 'eu');
    const { port } = us.server.address() as AddressInfo;
    return new Sites(await Site.open('eu', 'us', `http://127.0.0.1:${port}`), us);
  }

  private constructor(eu: Site, us: Site) {
    this.eu = eu;
    this.#us = us;
    this.#work = Promise.allSettled([this.#sell(), this.#quarrel()]);
  }

  async #sell(): Promise<void> {
    for (let order = 1; ; order++) {
      await this.#us.keys.set(`order ${order % 500}`, { order });
      await this.#pause(WRITE_MS);
    }
  }

  async #quarrel(): Promise<void> {
    const { eu } = this;
    const us = this.#us;
    // The engine needs no tasks to stay current. A task tells when an exchange is complete.
    eu.engine.tasks.start('us');
    for (let price = 4; ; price++) {
      await eu.keys.set('tea', { price, stock: 10, name: 'Assam' });
      await this.#pause(CONNECTED_MS);
      us.isReachable = false;
      us.server.closeAllConnections();
      await eu.keys.set('tea', { price: price + 1, stock: 10, name: 'Assam' });
      await us.keys.set('tea', { price, stock: 7, name: 'Assam' });
      eu.engine.tasks.start('us', { direction: 'push', maxRetries: 4 });
      await this.#pause(BROKEN_MS);
      us.isReachable = true;
      eu.engine.resume();
      for (const { id } of eu.engine.tasks.list({ state: 'failed' })) eu.engine.tasks.retry(id);
      await this.#pause(UNDECIDED_MS);
      for await (const conflict of eu.receiver.conflicts.list({ isOpen: true })) {
        await eu.receiver.conflicts.resolve(conflict, { type: 'source', by: 'anna' });
      }
    }
  }

  #pause(ms: number): Promise<void> {
    return setTimeout(ms, undefined, { signal: this.#end.signal });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end.abort();
    await this.#work;
    await this.eu[Symbol.asyncDispose]();
    await this.#us[Symbol.asyncDispose]();
  }
}
