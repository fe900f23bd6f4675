// The public calls that take a signal, each in a state in which it has to wait.
import { Writable } from 'node:stream';
import { KvSink, KvSource, syncTables, tableMap } from 'coxswain/databases';
import { KvClient } from 'coxswain/kv';
import {
  circuitBreaker,
  concurrencyLimit,
  FailureRecovery,
  KeptLease,
  LoadBalancer,
  ManagedCache,
  type Policy,
  ResourcePool,
  rateLimit,
  retry,
  ServiceRegistry,
  wrap,
} from 'coxswain/services';
import { SyncObserver, VersionManager, VersionReceiver } from 'coxswain/sync';
import { LockCluster } from './services/lock-cluster.ts';
import { node } from './services/nodes.ts';
import { SyncWorld } from './sync/sync-world.ts';

const never = () => new Promise<never>(() => undefined);

/** A member that has lost the other two, and what was built on it before. */
async function loneMember() {
  const world = await LockCluster.open();
  const { clock, cluster } = world;
  const leader = await world.value(cluster.leader());
  const id = cluster.nodes.find((each) => each !== leader)?.id ?? '';
  const [proposer, machine] = [cluster.node(id), cluster.machine(id)];
  const parts = { proposer, machine, namespace: 'shop' };
  const registry = new ServiceRegistry({ proposer, machine, clock, ttlMs: 3_600_000 });
  const instance = { service: 'api', id: 'one', address: 'one' };
  const registration = await world.value(registry.register(instance));
  const session = await world.value(proposer.openSession());
  const tables = [
    tableMap({ table: 't', namespace: 'shop', key: ['id'], columns: { id: 'text' } }),
  ];
  const copy = [tableMap({ table: 't', namespace: 'copy', key: ['id'], columns: { id: 'text' } })];
  const from = new KvSource({ proposer, machine, tables });
  const to = new KvSink({ proposer, tables: copy });
  const sync = await world.value(syncTables({ from, to, tables: ['t'], start: false, clock }));
  for (const other of cluster.nodes) if (other.id !== id) await world.value(cluster.stop(other.id));
  await clock.advance(2000);
  const close = async () => {
    await world.value(Promise.allSettled([sync.close(), registry.close(), cluster.close()]));
  };
  const locks = world.locks(id);
  return { clock, close, instance, locks, parts, proposer, registration, registry, session, sync };
}

/** A leader that has not noticed yet that the others are gone. */
async function loneLeader() {
  const world = await LockCluster.open();
  const { clock, cluster } = world;
  const leader = await world.value(cluster.leader());
  await clock.advance(200);
  const others = cluster.nodes.filter((each) => each !== leader).map(({ id }) => id);
  await world.value(Promise.all(others.map((id) => cluster.stop(id))));
  return { clock, close: () => world.value(cluster.close()), leader, other: others[0] };
}

/** A site whose peer cannot be reached. */
async function loneSite() {
  const world = new SyncWorld();
  const { clock } = world;
  const { engine } = await world.site('us', { peers: ['eu'] });
  const source = { name: 'edge', source: 'eu', addresses: ['eu'], namespace: 'shop' };
  const observer = new SyncObserver({ ...source, carrier: world.lines.carrier('edge'), clock });
  const close = async () => {
    await world.value(observer.close());
    await world.close();
  };
  return { clock, close, engine, observer };
}

async function policies() {
  const { clock } = new SyncWorld();
  const cache = await ManagedCache.create({ load: never, max: 1, clock });
  const pool = await ResourcePool.create({ create: () => 1, destroy: () => 0, max: 1, clock });
  const taken = new AbortController();
  const use = pool.use(() => new Promise((end) => taken.signal.addEventListener('abort', end)));
  const close = async () => {
    taken.abort();
    await use;
    await pool.close();
  };
  return { cache, clock, close, pool };
}

type Call = (world, options) => Promise<unknown>;

const kv = ({ parts }) => new KvClient(parts);
const versions = ({ parts }) => new VersionManager(parts);
const conflicts = ({ parts, clock }) => new VersionReceiver({ ...parts, clock }).conflicts;
const member = { id: 'z', address: 'z' };
const sink = () => new Writable({ write: () => undefined });

const TIMED_ON_A_MEMBER: Record<string, Call> = {
  'node.propose': ({ proposer }, o) => proposer.propose({ type: 'grant', ttlMs: 1000 }, o),
  'node.read': ({ proposer }, o) => proposer.read({ type: 'revision' }, o),
  'node.openSession': ({ proposer }, o) => proposer.openSession(o),
  'node.waitFor': ({ proposer }, o) => proposer.waitFor({ applied: 1e9 }, o),
  'session.propose': ({ session }, o) => session.propose({ type: 'grant', ttlMs: 1000 }, o),
  'kv.get': (w, o) => kv(w).get('key', o),
  'kv.set': (w, o) => kv(w).set('key', 1, o),
  'kv.update': (w, o) => kv(w).update('key', 1, o),
  'kv.delete': (w, o) => kv(w).delete('key', o),
  'kv.rollback': (w, o) => kv(w).rollback('key', 1, o),
  'kv.history': (w, o) => kv(w).history('key', o),
  'kv.list': async (w, o) => kv(w).list('', o)[Symbol.asyncIterator]().next(),
  'kv.grant': (w, o) => kv(w).grant(1000, o),
  'kv.renew': (w, o) => kv(w).renew(1, o),
  'kv.revoke': (w, o) => kv(w).revoke(1, o),
  'versions.createVersion': (w, o) => versions(w).createVersion('key', 1, o),
  'versions.getCurrent': (w, o) => versions(w).getCurrent('key', o),
  'versions.getVersion': (w, o) => versions(w).getVersion('key', 1, o),
  'versions.getVersionHistory': async (w, o) => versions(w).getVersionHistory('key', o).next(),
  'versions.rollbackVersion': (w, o) => versions(w).rollbackVersion('key', 1, o),
  'versions.pin': (w, o) => versions(w).pin('key', 1, 'tag', o),
  'versions.prune': (w, o) => versions(w).prune({ maxVersions: 1 }, o),
  'conflicts.get': (w, o) => conflicts(w).get('id', o),
  'locks.holders': ({ locks }, o) => locks.holders('name', o),
  'locks.evict': ({ locks }, o) => locks.evict('name', o),
  'registry.register': (w, o) => w.registry.register({ ...w.instance, id: `${w.next()}` }, o),
  'registration.update': ({ registration }, o) => registration.update({ weight: 2 }, o),
  'view.ready': ({ registry }, o) => registry.view('other').ready(o),
  'tables.caughtUp': ({ sync }, o) => sync.caughtUp(o),
  'tables.copy': ({ sync }, o) => sync.copy(undefined, o),
  'tables.retry': ({ sync }, o) => sync.retry(o),
};

const TIMED_ON_A_LEADER: Record<string, Call> = {
  'node.addLearner': ({ leader }, o) => leader.addLearner(member, o),
  'node.removeMember': ({ leader, other }, o) => leader.removeMember(other, { force: true, ...o }),
  'node.transferLeadership': ({ leader, other }, o) => leader.transferLeadership(other, o),
};

const ABORTABLE_ON_A_MEMBER: Record<string, Call> = {
  // Its `timeoutMs` is for the snapshot only.
  'node.backup': ({ proposer }, o) => proposer.backup(sink(), o),
  'locks.acquire': ({ locks }, o) => locks.acquire('name', o),
  'locks.run': ({ locks }, o) => locks.run('name', never, o),
  'locks.once': ({ locks }, o) => locks.once('job', never, o),
  'KeptLease.grant': ({ clock, proposer }, o) => KeptLease.grant(proposer, { ...o, clock }),
};

const TIMED_ON_A_SITE: Record<string, Call> = {
  'engine.waitFor': ({ engine }, o) => engine.waitFor('eu', { taken: 5 }, o),
  'tasks.done': (w, o) => {
    w.task ??= w.engine.tasks.start('eu', { direction: 'pull' });
    return w.engine.tasks.done(w.task.id, o);
  },
  'observer.start': ({ observer }, o) => observer.start(o),
};

const balancer = ({ clock }) => new LoadBalancer({ nodes: () => [node('a')], clock });
const failing = () => Promise.reject(new Error('it is down'));
/** Another call has the only turn. */
const queued =
  (create: (clock) => Policy): Call =>
  (w, { signal }) => {
    if (w.policy === undefined) {
      w.policy = create(w.clock);
      w.policy.execute(never);
    }
    return w.policy.execute(never, signal);
  };
const budget = { count: () => undefined, spend: () => true };
const retries = (clock) => retry({ budget, clock, retryIf: () => true, random: () => 0.9 });
const ABORTABLE_POLICIES: Record<string, Call> = {
  'cache.get': ({ cache }, o) => cache.get('key', o),
  'pool.use': ({ pool }, o) => pool.use(never, o),
  'balancer.run': (w, o) => balancer(w).run(never, o),
  'recovery.recoverNode': (w, o) =>
    new FailureRecovery({ verify: never, clock: w.clock }).recoverNode(node('a'), o),
  retry: ({ clock }, o) => retries(clock).execute(failing, o.signal),
  wrap: ({ clock }, o) =>
    wrap(retries(clock), circuitBreaker({ clock })).execute(failing, o.signal),
  rateLimit: queued((clock) => rateLimit({ perSecond: 1, queue: 5000, clock })),
  concurrencyLimit: queued((clock) => concurrencyLimit({ max: 1, queue: 5000, clock })),
};

function rows(calls: Record<string, Call>, open: () => Promise<object>, hasTimeout: boolean) {
  return Object.entries(calls).map(([name, call]) => ({
    name,
    hasTimeout,
    open: async () => {
      let count = 0;
      const world = { ...(await open()), next: () => count++ };
      return { ...world, call: (options: unknown) => call(world, options) };
    },
  }));
}

export const WAITING_CALLS = [
  ...rows(TIMED_ON_A_MEMBER, loneMember, true),
  ...rows(ABORTABLE_ON_A_MEMBER, loneMember, false),
  ...rows(TIMED_ON_A_LEADER, loneLeader, true),
  ...rows(TIMED_ON_A_SITE, loneSite, true),
  ...rows(ABORTABLE_POLICIES, policies, false),
];
