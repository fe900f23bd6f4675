// A wallet, a store for its backups in memory, and a cluster that is restored from that store.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { defineMachine, LargeMap } from 'coxswain';
import { machineHistory, recover } from 'coxswain/maintenance';
import { listOf, open, tempFolder } from '../open-cluster/members.ts';

export const WALLET = {
  transactional: true,
  state: () => ({
    accounts: new Map([...'xyz'].map((name) => [name, { cents: 100 }])),
    ledger: new LargeMap(),
  }),
  commands: {
    transfer({ accounts, ledger }, { from, to, cents, id }) {
      accounts.get(from).cents -= cents;
      if (accounts.get(from).cents < 0) throw new Error('overdrawn');
      accounts.get(to).cents += cents;
      ledger.set(`${ledger.size}`, id);
      return ledger.size;
    },
  },
  queries: {
    all: ({ accounts, ledger }) => ({ accounts: [...accounts], ids: [...ledger.values()] }),
  },
};
export const Wallet = defineMachine(WALLET);

export class MemoryBackups {
  readonly files = new Map();
  isDown = false;

  async put(name, content) {
    const bytes = await buffer(content);
    if (this.isDown) throw new Error('the store is down');
    this.files.set(name, bytes);
  }

  async list() {
    if (this.isDown) throw new Error('the store is down');
    return [...this.files.keys()];
  }

  async remove(name) {
    this.files.delete(name);
  }

  names = (end) => [...this.files.keys()].filter((name) => name.endsWith(end)).sort();

  /** Copies the store to a new folder. */
  folder() {
    const folder = tempFolder();
    for (const [name, bytes] of this.files) writeFileSync(join(folder, name), bytes);
    return folder;
  }
}

/** A store that can be read, and that records which objects were read whole. */
export class ReadableBackups extends MemoryBackups {
  readonly fetched = [];

  async openObject(name, _signal, maxBytes) {
    const bytes = this.files.get(name);
    if (maxBytes === undefined) this.fetched.push(name);
    return bytes && { bytes: bytes.length, content: Readable.from([bytes]) };
  }
}

/** Restores a cluster of one, and returns what `read` finds there. */
export async function restored(folder, target, machines, read) {
  const options = { ...(await listOf('n'))('n'), name: 'restored', machines };
  await recover(folder, options.data, { cluster: 'restored', ...options.members[0], ...target });
  const cluster = await open(options);
  await cluster.ready();
  return read(cluster).finally(() => cluster.close());
}

export async function historyOf(folder, options = {}) {
  const records = [];
  for await (const record of machineHistory(folder, { machine: 'wallet', ...options })) {
    records.push(record);
  }
  return records;
}
