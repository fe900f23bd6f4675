// What services, an operator and a device do during the drill, and what each of them may expect.
import { equal, match, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { type Cluster, type ClusterOptions, openCluster } from '../../../src/cluster/index.ts';
import { silentLogger } from '../../../src/host/index.ts';
import { Activities, within } from './activities.ts';
import type { DeployedSite } from './deployed-site.ts';

const WORKERS = 12;
/** The workers start during this time, so each fault meets a lock just before its renewal. */
const RENEWAL_MS = 3300;
/** A change must reach `live` within this time. */
const LIVE_MS = 20_000;
/** nginx gives a hung member 28 s for a long poll that is under way. */
const SYNC_MS = 45_000;

export class Load {
  readonly activities: Activities;
  readonly #site: DeployedSite;
  readonly #clusters: Cluster[] = [];
  readonly #runs = new Map<string, number>();
  #isClosing = false;

  constructor(site: DeployedSite) {
    this.#site = site;
    this.activities = new Activities(site);
  }

  async start(): Promise<void> {
    const { credentials, memberUrls, urls } = this.#site;
    const routes = [
      ['one address', urls],
      ['all URLs', memberUrls],
      ['one address', urls],
      ['both', [...urls, ...memberUrls]],
    ] as const;
    for (let at = 0; at < WORKERS; at++) {
      const [route, own] = routes[at % routes.length] as (typeof routes)[number];
      await this.#serve(await this.#open({ ...credentials, urls: own }), at, route);
      await setTimeout(RENEWAL_MS / WORKERS);
    }
    const witness = await this.#open({ ...credentials, urls: memberUrls });
    await this.#watchNodes(witness);
    await this.#sync(witness);
    this.#operate();
    await within(LIVE_MS, 'a job has not begun', () => this.#runs.size === WORKERS);
  }

  async close(): Promise<void> {
    await this.activities.stop();
    this.#isClosing = true;
    await Promise.all(this.#clusters.map((cluster) => cluster.close()));
  }

  async #open(options: ClusterOptions): Promise<Cluster> {
    const cluster = await openCluster({ ...options, logger: silentLogger });
    this.#clusters.push(cluster);
    return cluster;
  }

  #find(finding: string): void {
    if (!this.#isClosing) this.#site.find(finding);
  }

  async #serve(worker: Cluster, at: number, route: string): Promise<void> {
    const name = `worker-${at}`;
    const { signal } = await worker.locks.acquire(name);
    signal.onabort = () => this.#find(`${name} (${route}) has lost its lock: ${signal.reason}`);
    await worker.services.register({ service: 'stock', id: name, address: `http://${name}` });
    // Two workers compete for each job, whose first run lasts for the whole drill.
    for (const job of [`job-${at}`, `job-${(at + 1) % WORKERS}`]) {
      worker.every(job, 1000, async (_, held) => {
        this.#runs.set(job, (this.#runs.get(job) ?? 0) + 1);
        if (this.#runs.get(job) !== 1) this.#find(`${job} runs again`);
        await once(held.signal, 'abort');
        this.#find(`${job} was aborted at ${name} (${route})`);
      });
    }

    const keys = worker.keys<number>(name);
    await keys.set('count', 0);
    const live = await worker.live<number>(name);
    let confirmed = 0;
    this.activities.repeat(`a write (${route})`, 500 + 300 * at, async (count) => {
      equal((await keys.set('count', count)).version, count + 1, 'it was not applied once');
      confirmed = count;
    });
    this.activities.repeat(`a read (${route})`, 300, async () => {
      const least = confirmed;
      ok(Number((await keys.get('count'))?.content) >= least, 'it is stale');
    });
    this.activities.repeat(`live (${route})`, 300, () => {
      const least = confirmed;
      return within(LIVE_MS, 'it lacks a write', () => Number(live.get('count')) >= least);
    });
  }

  async #watchNodes(witness: Cluster): Promise<void> {
    const view = witness.services.view('stock');
    await view.ready();
    this.activities.repeat('the registrations', 100, async () => {
      equal(view.nodes.length, WORKERS);
    });
  }

  #operate(): void {
    const { deployment } = this.#site;
    const commands: readonly (readonly [string[], RegExp])[] = [
      [['get', 'worker-0/count'], /^\d+$/],
      [['changes'], /REVISION/],
      [['members'], /leader/],
      [['set', 'prod.shop/timeoutMs', '3000'], /timeoutMs|revision/i],
    ];
    this.activities.repeat('a command', 700, async (count) => {
      const [args, output] = commands[count % commands.length] as (typeof commands)[number];
      match(await deployment.command(args), output);
    });
  }

  /** Compares each claim of the device with the data of the hub. */
  async #sync(witness: Cluster): Promise<void> {
    const { credentials, deployment, urls } = this.#site;
    const grants = ['--read', 'prices', '--write', 'orders'];
    await witness.keys('prices').set('first', 1);
    const till = await this.#open({
      data: ':memory:',
      site: 'till',
      peers: `centre=${urls}`,
      peerSecret: await deployment.command(['devices', 'add', 'till', ...grants]),
      replicate: ['orders', 'prices'],
      ca: credentials.ca,
    });
    const valueAt = async (site: Cluster, namespace: string) =>
      (await site.keys<number>(namespace).get('latest'))?.content ?? 0;
    let ordered = 0;
    this.activities.repeat("the device's order", 500, async (count) => {
      await till.keys('orders').set('latest', count);
      ordered = count;
      await till.sync?.waitFor('centre', undefined, { timeoutMs: SYNC_MS });
      equal(await valueAt(witness, 'orders'), count, 'waitFor has resolved too early');
    });
    this.activities.repeat("the device's status", 100, async () => {
      const [least, status] = [ordered, till.sync?.peers()[0]];
      ok(status?.state !== 'refused', status?.reason);
      if (status?.isComplete)
        ok(await till.keys('prices').get('first'), 'the copy is not complete');
      if (status?.state !== 'current' && status?.unsent !== 0) return;
      ok((await valueAt(witness, 'orders')) >= least, `it is wrong: ${JSON.stringify(status)}`);
    });
    this.activities.repeat('a price for the device', 500, async (count) => {
      await witness.keys('prices').set('latest', count);
      await within(SYNC_MS, 'it is missing', async () => (await valueAt(till, 'prices')) === count);
    });
  }
}
