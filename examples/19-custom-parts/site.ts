// One site, wired by hand: a member on the custom log store and transport, and a SyncEngine.
import { join } from 'node:path';
import { RaftNode, type Storage } from 'coxswain';
import { TransportCarrier } from 'coxswain/carriers';
import { ConflictDetector } from 'coxswain/conflicts';
import { openSnapshotFolder } from 'coxswain/file';
import { KvMachine } from 'coxswain/kv';
import { followEngine, SyncMonitor } from 'coxswain/monitor';
import { SyncEngine, type SyncPeer, VersionManager, VersionReceiver } from 'coxswain/sync';
import { type Cart, cartResolver } from './cart-resolver.ts';
import { ChannelTransport } from './channel-transport.ts';
import { OneFileLogStore } from './one-file-log-store.ts';

export async function openStorage(folder: string): Promise<Storage> {
  const snapshots = await openSnapshotFolder(join(folder, 'snapshots'));
  const log = new OneFileLogStore(join(folder, 'log'));
  return { log, snapshots, close: () => snapshots.close().finally(() => log.close()) };
}

export async function openSite(site: string, folder: string, peer: SyncPeer) {
  const machine = await KvMachine.create({ site: `${site}@1` });
  const self = { id: 'a', address: `${site}-raft` };
  const node = await RaftNode.open({
    ...self,
    cluster: site,
    bootstrap: [self],
    stateMachine: machine,
    storage: await openStorage(folder),
    transport: new ChannelTransport(),
  });

  const carts = { proposer: node, namespace: 'carts', by: site };
  const versions = new VersionManager<Cart>(carts);
  const detector = new ConflictDetector();
  const receiver = new VersionReceiver({ ...carts, machine, detector, resolver: cartResolver });
  const engine = new SyncEngine({
    proposer: node,
    machine,
    receivers: [receiver],
    carrier: new TransportCarrier(new ChannelTransport(), { address: `a@${site}-sync` }),
    peers: [peer],
  });
  const monitor = new SyncMonitor({ node });
  followEngine(monitor, engine, node);
  await engine.start();

  const close = () => engine.close().finally(() => node.close());
  return { versions, detector, engine, monitor, [Symbol.asyncDispose]: close };
}
