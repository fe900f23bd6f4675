// A process with a small heap, in which a site, a caller and an observer get short messages that
// expand. It prints what became of each one. The test starts it with --max-old-space-size=256.
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { HttpCarrier, type SyncCarrier, TransportCarrier } from '../../../../src/carriers/index.ts';
import { createMemoryCluster, MemoryNetwork } from '../../../../src/index.ts';
import { KvClient, KvMachine } from '../../../../src/kv/index.ts';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { SyncEngine, SyncObserver, VersionReceiver } from '../../../../src/sync/index.ts';
import { versionToJson } from '../../../../src/versions/index.ts';

const checksum = await loadChecksum();
const codec = new MessageCodec(checksum);
const secret = 'a-secret-for-a-test-of-limits';
const network = new MemoryNetwork();
const [way] = process.argv.slice(2);

async function serve(handler: RequestListener): Promise<string> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function carrierOf(site: string): Promise<{ carrier: SyncCarrier; address: string }> {
  if (way === 'http') {
    const secrets = { eu: secret, us: secret, ap: secret, edge: secret, watcher: secret };
    const carrier = new HttpCarrier({ secrets });
    return { carrier, address: await serve(carrier.handler) };
  }
  const address = 'a@memory';
  return { carrier: new TransportCarrier(network.transport(`${site}/a`), { address }), address };
}

/** The response of `ap` to every request. */
let reply: Uint8Array = new Uint8Array(0);
const [eu, us, ap, edge, watcher] = await Promise.all(
  ['eu', 'us', 'ap', 'edge', 'watcher'].map(carrierOf),
);
await ap.carrier.open('ap', async () => reply);
await us.carrier.open('us', async () => reply);
await edge.carrier.open('edge', async () => reply);
const machine = await KvMachine.create({ site: 'eu@1' });
const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
const shop = { proposer: await cluster.leader(), machine, namespace: 'shop' };
const engine = new SyncEngine({
  proposer: shop.proposer,
  machine,
  receivers: [new VersionReceiver(shop)],
  carrier: eu.carrier,
  peers: [{ site: 'us' }, { site: 'ap', addresses: [ap.address], strategies: [] }],
});
await engine.start();
await new KvClient(shop).set('sample', 1);
const stamp = { ...machine.siteLog.latest('shop', 'sample').stamp };
const sample = {
  ...machine.siteLog.latest('shop', 'sample'),
  stamp: { hlc: stamp.hlc, dot: { site: 'us@1', revision: 1 }, ctx: { 'us@1': 1 } },
};
const early = { ...sample, stamp: { ...sample.stamp, hlc: 'f000000000000000' } };

function packed(...parts: readonly Uint8Array[]): Uint8Array {
  const bytes = Buffer.concat([Buffer.alloc(9, 1), ...parts]);
  bytes.writeBigUInt64BE(checksum(bytes.subarray(9), 0n), 1);
  return bytes;
}

function listOf(count: number): Buffer {
  return Buffer.of(0xdd, count >>> 24, count >>> 16, count >>> 8, count);
}

function batchOf(site: string, count: number, version: (at: number) => object): Uint8Array {
  const header = {
    site,
    lines: {},
    versionVector: {},
    namespaces: ['shop'],
    revision: 1,
    wallMs: 0,
  };
  const next = { cursor: { site, revision: 1, historyHash: 0 }, namespaces: ['shop'] };
  // One version at a time, or this process would run out of memory by its own fault.
  const slice = (from: number, to: number) =>
    Array.from({ length: Math.min(to, count) - from }, (_, at) => version(from + at));
  const batch = { next, isMore: false, floor: 0, versions: { length: count, slice } };
  return codec.encode({ type: 'push', header, batch });
}

const long = 'k'.repeat(100_000);
const parents = () => Array(3_000_000).fill(sample.stamp.dot);
const BINARY: Record<string, (site: string) => Uint8Array> = {
  'nested lists': () => packed(...Array(900).fill(listOf(1e6)), Buffer.alloc(1e6)),
  'empty maps': () => packed(listOf(8e6), Buffer.alloc(8e6, 0x80)),
  'shared prefixes': (site) => batchOf(site, 1500, (at) => ({ ...early, key: long + at })),
  'repeated authors': (site) => batchOf(site, 5000, () => ({ ...early, createdBy: long })),
  'many versions': (site) => batchOf(site, 200_000, (at) => ({ ...early, key: `${at}` })),
  'many parents': (site) => batchOf(site, 1, () => ({ ...early, parents: parents() })),
};
const json = (value: string) => {
  const version = JSON.stringify(versionToJson(sample)).replace('"value":1', `"value":${value}`);
  return Buffer.from(`{"type":"push","site":"ap@1","revision":1,"versions":[${version}]}`);
};
const JSON_TEXTS: Record<string, () => Uint8Array> = {
  brackets: () => json('['.repeat(4e6) + ']'.repeat(4e6)),
  'empty objects': () => json(`[${'{},'.repeat(2.7e6)}0]`),
  digits: () => json(`[${'0,'.repeat(4e6)}0]`),
};

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'accepted',
    (error) => error.code ?? `${error}`,
  );
const options = { signal: new AbortController().signal, timeoutMs: 100_000 };
const results: Record<string, unknown> = {};
for (const [name, make] of Object.entries({ ...BINARY, ...JSON_TEXTS })) {
  const request = make('us@1');
  const fromPeer = await codeOf(us.carrier.ask('eu', eu.address, request, options));
  const fromReader = await codeOf(edge.carrier.ask('eu', eu.address, request, options));
  reply = request;
  const asAnswer = name in BINARY ? await codeOf(engine.dryRun('ap')) : await observe();
  results[name] = [fromPeer, fromReader, asAnswer];
}

/** Returns why an observer cannot use the reply. */
async function observe(): Promise<string> {
  const { carrier } = watcher;
  const ask: SyncCarrier['ask'] = async (...all) => {
    // Its requests shrink, which changes nothing here.
    reply = asked++ === 0 ? reply : Buffer.from('{"more":['.repeat(1000));
    return carrier.ask(...all);
  };
  let asked = 0;
  const open = (...all) => carrier.open(...all).catch(() => undefined);
  const observer = new SyncObserver({
    name: 'watcher',
    source: 'ap',
    addresses: [ap.address],
    namespace: 'shop',
    carrier: { supports: carrier.supports, open, ask, close: async () => undefined },
  });
  observer.start().catch(() => undefined);
  while (observer.status().state === 'copying') await new Promise(setImmediate);
  const { state } = observer.status();
  await observer.close();
  return state;
}

console.log(JSON.stringify(results));
process.exit(0);
