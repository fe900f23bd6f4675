// The ways to run a site of coxswain. Starts are timed, so each loads only its own modules.
import { setTimeout as sleep } from 'node:timers/promises';
import type { KvClient, KvMachine } from 'coxswain/kv';
import type { SyncEngine, SyncProposer } from 'coxswain/sync';
import { CATALOGUE, type Doc, HUB, type Site, type SiteSpec } from './site.ts';

const SECRET = 'a secret that is only for the benchmark';
const REQUEST_TIMEOUT_MS = 120_000;
const CATCH_UP_MS = 300_000;

export async function openStoreSite(spec: SiteSpec): Promise<Site> {
  const [{ FileVersionStore }] = await Promise.all([import('coxswain/file'), loadEngine()]);
  const limits = { requestTimeoutMs: REQUEST_TIMEOUT_MS };
  const store = await FileVersionStore.open(spec.folder, { site: `${spec.name}@1` }, limits);
  const site = await startEngine(spec, store.machine, store);
  return { ...site, close: () => site.close().then(() => store.close()) };
}

export async function openBareSite(spec: SiteSpec): Promise<Site> {
  const [, kv] = await loadEngine();
  const machine = await kv.KvMachine.create({ site: `${spec.name}@1` });
  const context = { term: 1, machineVersion: machine.version, random: Math.random };
  let index = 0;
  return startEngine(spec, machine, {
    async propose(command) {
      const result = machine.apply(command, { ...context, index: ++index, timeMs: Date.now() });
      return { result, index, term: context.term };
    },
    read: async (query) => machine.query(query),
  });
}

function loadEngine() {
  return Promise.all([import('coxswain/carriers'), import('coxswain/kv'), import('coxswain/sync')]);
}

async function startEngine(
  spec: SiteSpec,
  machine: KvMachine,
  proposer: SyncProposer,
): Promise<Site> {
  const [{ HttpCarrier }, kv, sync] = await loadEngine();
  const { orders = [], secret = SECRET } = spec;
  const store = { proposer, machine };
  const peers = peersOf(spec);
  const secrets = Object.fromEntries(peers.map(({ site }) => [site, secret]));
  const carrier = new HttpCarrier({ secrets });
  const namespaces = [CATALOGUE, orders].flat();
  const receivers = namespaces.map(
    (namespace) => new sync.VersionReceiver({ ...store, namespace }),
  );
  const engine = new sync.SyncEngine({ ...store, receivers, carrier, peers });
  await engine.start();
  return {
    ...callsOf(engine, (namespace) => new kv.KvClient<Doc>({ ...store, namespace })),
    handler: carrier.handler,
    close: () => engine.close(),
  };
}

export async function openClusterSite(spec: SiteSpec): Promise<Site> {
  const [{ openCluster }, { MemoryNetwork }] = await Promise.all([
    import('coxswain/cluster'),
    import('coxswain'),
  ]);
  const { folder, name, orders = [], secret = SECRET } = spec;
  const peers = peersOf(spec);
  const ignore = () => undefined;
  const cluster = await openCluster({
    data: folder,
    site: name,
    // Each site would otherwise need a port for members that it never gets.
    members: 'a=a',
    createTransport: () => new MemoryNetwork().transport('a'),
    ...(peers.length === 0
      ? { devices: true }
      : { peers, peerSecret: secret, replicate: [CATALOGUE, orders].flat() }),
    node: { requestTimeoutMs: REQUEST_TIMEOUT_MS },
    logger: { debug: ignore, info: ignore, warn: ignore, error: console.error },
  });
  await cluster.ready();
  const engine = cluster.sync as SyncEngine;
  return {
    ...callsOf(engine, (namespace) => cluster.keys<Doc>(namespace)),
    handler: cluster.handler,
    async addDevice(device, namespace) {
      const grants = [
        { may: 'read', namespaces: [CATALOGUE] },
        { may: 'write', namespaces: [namespace] },
      ] as const;
      return (await engine.devices.add(device, { grants })).secret;
    },
    waitFor: (device) => engine.waitFor(device, {}, { timeoutMs: CATCH_UP_MS }),
    entries: () => cluster.node?.status().applied ?? 0,
    close: () => cluster.close(),
  };
}

function peersOf({ tills = [], url }: SiteSpec) {
  return url === undefined ? tills.map((site) => ({ site })) : [{ site: HUB, addresses: [url] }];
}

function callsOf(
  engine: SyncEngine,
  keysOf: (namespace: string) => Pick<KvClient<Doc>, 'delete' | 'get' | 'set' | 'watch'>,
): Omit<Site, 'close' | 'handler'> {
  const catalogue = keysOf(CATALOGUE);
  return {
    load: (docs) => Promise.all([...docs].map(([key, doc]) => catalogue.set(key, doc))),
    get: async (key) => (await catalogue.get(key))?.content,
    set: (namespace, key, doc) => keysOf(namespace).set(key, doc),
    delete: (namespace, key) => keysOf(namespace).delete(key),
    pause: () => engine.pause(),
    async catchUp() {
      engine.resume();
      const signal = AbortSignal.timeout(CATCH_UP_MS);
      while (!engine.peers().every(({ isComplete, state }) => isComplete && state === 'current')) {
        await sleep(25, undefined, { signal });
      }
    },
    watch(namespace, changed) {
      const follow = async () => {
        for await (const { versions } of keysOf(namespace).watch({ prefix: '' })) {
          if (versions.length > 0) changed();
        }
      };
      follow().catch((error) => {
        if (error.code !== 'ERR_CLOSED') throw error;
      });
    },
  };
}
