// What the locks bench compares: each system is started on empty folders, and taken by as many
// clients as a row has.
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'coxswain/client';
import { Locks } from 'coxswain/services';
import { startServers } from '../clients/start-servers.ts';
import { LOOPBACK } from '../processes/addresses.ts';
import { foldersIn } from '../processes/contenders.ts';
import { startDurableRedis } from '../processes/durable-redis.ts';
import { etcdMembers } from '../processes/etcd-members.ts';
import type { ProcessGroup } from '../processes/process-group.ts';

export type Release = () => Promise<unknown>;

export interface LockSystem {
  /** Resolves when the lock is taken, however long that takes. */
  take(name: string): Promise<Release>;
  close(): unknown;
}

export type StartLocks = (group: ProcessGroup, folder: string) => Promise<LockSystem>;

const TTL_MS = 10_000;
/** etcd3 cannot wait for a lock, so its clients try again after this time. */
const POLL_MS = 5;

/** They are not dependencies of this package, but of the one in bench/peers/locks. */
export const peers: NodeJS.Require = createRequire(
  new URL('../peers/locks/package.json', import.meta.url),
);

export const startCoxswain: StartLocks = async (group, root) => {
  const client = await connect({ urls: await startServers(group, root) });
  const locks = new Locks({ proposer: client, grants: client.feed });
  return {
    take: async (name) => {
      const lock = await locks.acquire(name);
      return () => lock.release();
    },
    close: () => client.close(),
  };
};

interface Redis {
  on(event: 'error', listener: () => void): unknown;
  ping(): Promise<unknown>;
  disconnect(): void;
}

interface Redlock {
  lock(name: string, ttlMs: number): Promise<{ unlock(): Promise<unknown> }>;
}

/** One Redis that syncs each write, as a lock has to be durable elsewhere, too. */
export const startRedlock: StartLocks = async (group, folder) => {
  const port = await startDurableRedis(group, folder);
  const Client = peers('ioredis') as new (port: number, host: string) => Redis;
  const Redlock = peers('redlock') as new (clients: readonly Redis[], options: object) => Redlock;
  const client = new Client(port, LOOPBACK);
  // It connects again by itself until Redis has started.
  client.on('error', () => undefined);
  await client.ping();
  const redlock = new Redlock([client], { retryCount: -1 });
  return {
    take: async (name) => {
      const lock = await redlock.lock(name, TTL_MS);
      return () => lock.unlock();
    },
    close: () => client.disconnect(),
  };
};

interface EtcdLock {
  ttl(seconds: number): EtcdLock;
  acquire(): Promise<unknown>;
  release(): Promise<void>;
}

interface Etcd {
  lock(name: string): EtcdLock;
  get(key: string): Promise<unknown>;
  close(): void;
}

export const startEtcd: StartLocks = async (group, root) => {
  const members = await etcdMembers(foldersIn(root));
  for (const { args } of members) group.startGuarded('etcd', args);
  const hosts = members.map(({ address }) => `http://${address}`);
  const { Etcd3, EtcdLockFailedError } = peers('etcd3') as {
    readonly Etcd3: new (options: { readonly hosts: readonly string[] }) => Etcd;
    readonly EtcdLockFailedError: new () => Error;
  };
  const client = new Etcd3({ hosts });
  await untilReady(client);
  return {
    take: async (name) => {
      for (;;) {
        const lock = client.lock(name).ttl(TTL_MS / 1000);
        try {
          await lock.acquire();
          return () => lock.release();
        } catch (error) {
          if (!(error instanceof EtcdLockFailedError)) throw error;
          await sleep(POLL_MS);
        }
      }
    },
    close: () => client.close(),
  };
};

async function untilReady(client: Etcd): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    try {
      await client.get('ready');
      return;
    } catch (error) {
      if (attempt > 200) throw error;
      await sleep(50);
    }
  }
}
