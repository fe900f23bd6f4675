// A cluster with locks and jobs, and two sites: how make-services.ts and the test open them.
import { join } from 'node:path';
import { type Clock, MemoryNetwork, RaftNode, systemClock } from 'coxswain';
import { HttpCarrier } from 'coxswain/carriers';
import { resolvers } from 'coxswain/conflicts';
import { FileStorage, FileVersionStore } from 'coxswain/file';
import { KvClient, KvMachine } from 'coxswain/kv';
import { Locks } from 'coxswain/services';
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import { MADE_MS, MEMBERS, NAMESPACE } from './contents.ts';

const SECRET = 'only-for-these-two-test-sites';

/** Starts an hour after `MADE_MS` for each `hour`, so that no lease or record has expired. */
export function clockAt(hour: number): Clock {
  const startMs = MADE_MS + hour * 3_600_000 - systemClock.now();
  return { ...systemClock, wallMs: () => startMs + systemClock.now() };
}

export async function openMembers(root: string, clock: Clock, members = MEMBERS, name = 'members') {
  const network = new MemoryNetwork();
  const opened = members.map(async (member) => {
    const machine = await KvMachine.create();
    const node = await RaftNode.open({
      ...member,
      cluster: name,
      bootstrap: members,
      clock,
      heartbeatMs: 20,
      electionTimeoutMs: [150, 300],
      stateMachine: machine,
      storage: await FileStorage.open(join(root, member.id)),
      transport: network.transport(member.id),
    });
    const locks = new Locks({ proposer: node, grants: machine, clock, ttlMs: 86_400_000 });
    return { locks, machine, node };
  });
  return Promise.all(opened);
}

/** `us` calls `eu`, within this process. Conflicts about `closing` are left to a person. */
export async function openSites(root: string, namespace = NAMESPACE) {
  const eu = await openSite(root, namespace, 'eu', { site: 'us' });
  const fetch = (url: unknown, init?: RequestInit) => eu.carrier.fetch(new Request(`${url}`, init));
  const us = await openSite(
    root,
    namespace,
    'us',
    { site: 'eu', addresses: ['https://eu.test'] },
    { fetch },
  );
  const settle = async () => {
    for (let round = 0; round < 2; round++) {
      await us.engine.waitFor('eu');
      await eu.engine.waitFor('us');
    }
  };
  return { eu, us, settle };
}

async function openSite(
  root: string,
  namespace: string,
  site: string,
  peer: { site: string; addresses?: string[] },
  more = {},
) {
  const proposer = await FileVersionStore.open(join(root, site), { site: `${site}@1` });
  const { machine } = proposer;
  const shop = { proposer, machine, namespace };
  const byHand = {
    match: ({ key }: { key: string }) => key === 'closing',
    use: resolvers.manual(),
  };
  const resolver = resolvers.route([byHand], resolvers.lastWriterWins());
  const receivers = [new VersionReceiver({ ...shop, resolver })];
  const carrier = new HttpCarrier({ secrets: { [peer.site]: SECRET }, ...more });
  const engine = new SyncEngine({ proposer, machine, receivers, carrier, peers: [peer] });
  const close = async () => {
    await engine.close();
    await proposer.close();
  };
  return { carrier, close, engine, keys: new KvClient<unknown>(shop), proposer, shop };
}
