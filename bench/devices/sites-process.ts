// A process of the devices bench, with a hub or with any number of tills.
import { EventEmitter, once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { openBareSite, openClusterSite, openStoreSite } from './coxswain-site.ts';
import { openPouchSite } from './pouch-site.ts';
import { CATALOGUE, product, productKey, type Site, type SiteKind, type SiteSpec } from './site.ts';

const OPENERS = {
  bare: openBareSite,
  store: openStoreSite,
  cluster: openClusterSite,
  pouchdb: openPouchSite,
};
const LOAD_BATCH = 1000;
const ARRIVAL_MS = 60_000;

const sites: Site[] = [];
const sockets = new Set<Socket>();
const changes = new EventEmitter();
let closedBytes = 0;
let orderCount = 0;

const first = () => sites[0] as Site;
/** Comparable between the processes of one host. */
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
const bytesOf = (socket: Socket) => socket.bytesRead + socket.bytesWritten;
const nextChange = () => once(changes, 'change', { signal: AbortSignal.timeout(ARRIVAL_MS) });

const calls = {
  async open(spec: SiteSpec) {
    const site = await OPENERS[process.argv[2] as SiteKind](spec);
    sites.push(site);
    // A till that has never written would cost its hub less.
    if (spec.orders !== undefined) await site.set(spec.orders, spec.name, { isOpen: true });
  },
  async listen() {
    const server = createServer(first().handler).listen(0, '127.0.0.1');
    server.on('connection', (socket) => {
      sockets.add(socket);
      socket.on('close', () => {
        sockets.delete(socket);
        closedBytes += bytesOf(socket);
      });
    });
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  },
  async load(count: number) {
    for (let from = 0; from < count; from += LOAD_BATCH) {
      const length = Math.min(LOAD_BATCH, count - from);
      const numbers = Array.from({ length }, (_, at) => from + at);
      await first().load(new Map(numbers.map((each) => [productKey(each), product(each)])));
    }
  },
  addDevice: async (name: string, orders: string) => first().addDevice?.(name, orders) ?? '',
  async catchUp() {
    for (const site of sites) await site.catchUp();
  },
  pause() {
    for (const site of sites) site.pause();
  },
  /** Lets the first `count` tills sync again, all at once. */
  async resume(count: number) {
    await Promise.all(sites.slice(0, count).map((site) => site.catchUp()));
  },
  /** Writes a product, and waits until each of these devices has it. */
  async deliver(devices: readonly string[]) {
    await calls.edit(0);
    await Promise.all(devices.map((name) => first().waitFor?.(name)));
  },
  /** Resolves with the time that the edits of the first `count` products have taken. */
  async editMany(count: number, atOnce: number) {
    const beganMs = nowMs();
    for (let from = 0; from < count; from += atOnce) {
      const length = Math.min(atOnce, count - from);
      await Promise.all(Array.from({ length }, (_, at) => calls.edit(from + at)));
    }
    return nowMs() - beganMs;
  },
  /** Writes orders with consecutive numbers, and deletes them again. */
  async deleteOrders(from: number, count: number) {
    const keys = Array.from({ length: count }, (_, at) => `order-${from + at}`);
    await Promise.all(keys.map((key) => first().set(CATALOGUE, key, { total: 1 })));
    await Promise.all(keys.map((key) => first().delete?.(CATALOGUE, key)));
  },
  async read(number: number) {
    const key = productKey(number);
    if ((await first().get(key)) === undefined) throw new Error(`${key} is missing`);
  },
  /** Resolves with the time at which the edit began. */
  async edit(number: number) {
    const [beganMs, key] = [nowMs(), productKey(number)];
    await first().set(CATALOGUE, key, { ...(await first().get(key)), price: beganMs });
    return beganMs;
  },
  /** The last site of this process watches. */
  watch: (namespace: string) => sites.at(-1)?.watch(namespace, () => changes.emit('change')),
  nextChange: () => nextChange().then(nowMs),
  /** The first till sells. Each order must reach the watching till before the next one is made. */
  async sell(orders: string, count: number, everyMs: number) {
    for (let left = count; left > 0; left--) {
      const order = { product: productKey(left), quantity: 1, cents: 350 };
      const key = `order-${orderCount++}`;
      await Promise.all([nextChange(), first().set(orders, key, order), sleep(everyMs)]);
    }
  },
  usage() {
    const { system, user } = process.cpuUsage();
    const bytes = [...sockets].reduce((sum, socket) => sum + bytesOf(socket), closedBytes);
    return { ms: nowMs(), cpuMs: (system + user) / 1000, bytes, entries: first().entries?.() ?? 0 };
  },
  memory() {
    globalThis.gc?.();
    const { external, heapUsed, rss } = process.memoryUsage();
    return { usedBytes: external + heapUsed, residentBytes: rss };
  },
  close: () => first().close(),
};

export type SiteCalls = typeof calls;

process.on('disconnect', () => process.exit());
process.on('message', async ([name, ...inputs]: [keyof SiteCalls, ...unknown[]]) => {
  process.send?.({ result: await Reflect.apply(calls[name], undefined, inputs) });
});
