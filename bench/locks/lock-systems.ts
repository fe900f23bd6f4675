// What the locks bench compares: each system is started on empty folders, and taken by as many
// clients as a row has.
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { findAddresses, LOOPBACK } from '../processes/addresses.ts';
import { etcdMembers } from '../processes/etcd-members.ts';
import type { ProcessGroup } from '../processes/process-group.ts';

export type Release = () => Promise<unknown>;

export interface LockSystem {
  /** Resolves when the lock is taken, however long that takes. */
  take(name: string): Promise<Release>;
  close(): void;
}

export type StartLocks = (group: ProcessGroup, folder: string) => Promise<LockSystem>;

const IDS = ['a', 'b', 'c'];
const MEMBER = fileURLToPath(new URL('./lock-member.ts', import.meta.url));
const TTL_MS = 10_000;
/** etcd3 cannot wait for a lock, so its clients try again after this time. */
const POLL_MS = 5;

/** They are not dependencies of this package, but of the one in bench/peers/locks. */
export const peers: NodeJS.Require = createRequire(
  new URL('../peers/locks/package.json', import.meta.url),
);

export const startCoxswain: StartLocks = async (group, root) => {
  const addresses = await findAddresses(IDS.length);
  const members = foldersIn(root).map((folder, at) => {
    const args = [...process.execArgv, MEMBER, folder, addresses[at] ?? '', ...addresses];
    return group.start(process.execPath, args);
  });
  const [first] = await Promise.all(members.map((member) => member.ready()));
  const agent = new Agent({ keepAlive: true });
  const ask = async (path: string): Promise<string> => {
    const sent = request({ host: LOOPBACK, port: first?.port, method: 'POST', agent, path }).end();
    const [response] = await once(sent, 'response');
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) text += chunk;
    return text;
  };
  return {
    take: async (name) => {
      const token = await ask(`/acquire/${name}`);
      return () => ask(`/release/${token}`);
    },
    close: () => agent.destroy(),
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
  const [address = ''] = await findAddresses(1);
  const port = Number(address.split(':')[1]);
  group.startGuarded('redis-server', [
    '--port',
    String(port),
    '--bind',
    LOOPBACK,
    '--dir',
    folder,
    '--save',
    '',
    '--appendonly',
    'yes',
    '--appendfsync',
    'always',
  ]);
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

function foldersIn(root: string): readonly string[] {
  return IDS.map((id) => {
    const folder = join(root, id);
    mkdirSync(folder);
    return folder;
  });
}
