// Two PouchDB databases for the sync bench. PouchDB is installed in a folder of its own. As with
// coxswain, the second database pulls: directly in memory, and through HTTP on disk.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SyncMedium } from './row-types.ts';
import type { SyncDoc, SyncPair } from './sync-pair.ts';

interface Replication extends Promise<unknown> {
  on(event: 'change', listener: (info: { readonly docs_written: number }) => void): this;
  on(event: 'error', listener: (error: Error) => void): this;
  cancel(): void;
}

interface Written {
  readonly id: string;
  readonly ok?: boolean;
  readonly rev: string;
}

interface Database {
  readonly replicate: { from(source: Database | string, options: object): Replication };
  bulkDocs(docs: readonly object[]): Promise<readonly Written[]>;
  get(id: string): Promise<Readonly<Record<string, unknown>>>;
  close(): Promise<void>;
}

interface PouchDB {
  new (name: string, options: { readonly adapter: string }): Database;
  plugin(plugin: unknown): void;
  defaults(options: { readonly prefix: string }): PouchDB;
}

/** As many as coxswain sends at once. PouchDB's own default of 100 makes it slower. */
const OPTIONS = { batch_size: 1000 };

const require = createRequire(new URL('../peers/pouchdb/package.json', import.meta.url));

export async function openPouchPair(medium: SyncMedium): Promise<SyncPair> {
  // They are not dependencies of this package, but of the one in bench/peers/pouchdb.
  const names = ['pouchdb', 'pouchdb-adapter-memory', 'express-pouchdb'];
  const [PouchDB, memory, serve] = names.map((name) => require(name)) as [
    PouchDB,
    unknown,
    (databases: unknown, options: { mode: string }) => RequestListener,
  ];
  PouchDB.plugin(memory);
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-pouchdb-'));
  const adapter = medium === 'memory' ? 'memory' : 'leveldb';
  const Local = PouchDB.defaults({ prefix: `${folder}/` });
  const [source, target] = [new Local('a', { adapter }), new Local('b', { adapter })];
  const remove = () => rmSync(folder, { recursive: true, force: true });
  if (medium === 'memory') return new PouchPair(source, target, source, remove);
  const server = createServer(serve(Local, { mode: 'minimumForPouchDB' }));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a`;
  return new PouchPair(source, target, url, () => {
    server.close().closeAllConnections();
    remove();
  });
}

class PouchPair implements SyncPair {
  readonly #source: Database;
  readonly #target: Database;
  /** How the target reaches the source. */
  readonly #address: Database | string;
  readonly #cleanUp: () => void;
  /** The latest revision of each document, without which it cannot be written again. */
  readonly #revisions = new Map<string, string>();
  #replication: Replication | undefined;
  #written = 0;
  #copied = 0;
  #arrived: () => void = () => undefined;
  #failed: (error: Error) => void = () => undefined;

  constructor(source: Database, target: Database, address: Database | string, cleanUp: () => void) {
    this.#source = source;
    this.#target = target;
    this.#address = address;
    this.#cleanUp = cleanUp;
  }

  async write(docs: readonly SyncDoc[]): Promise<void> {
    const revisions = this.#revisions;
    const written = await this.#source.bulkDocs(
      docs.map(({ key, value }) => ({ _id: key, _rev: revisions.get(key), ...value })),
    );
    for (const { id, ok, rev } of written) {
      if (ok !== true) throw new Error(`PouchDB refuses ${id}`);
      revisions.set(id, rev);
    }
    this.#written += docs.length;
  }

  async connect(): Promise<void> {
    this.#replication = this.#target.replicate
      .from(this.#address, { ...OPTIONS, live: true })
      .on('change', ({ docs_written }) => {
        this.#copied = docs_written;
        if (docs_written >= this.#written) this.#arrived();
      })
      .on('error', (error) => this.#failed(error));
  }

  caughtUp(): Promise<void> {
    if (this.#copied >= this.#written) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#arrived = resolve;
      this.#failed = reject;
    });
  }

  async askInVain(rounds: number): Promise<void> {
    this.#replication?.cancel();
    await this.#replication;
    for (let round = 0; round < rounds; round++) {
      await this.#target.replicate.from(this.#address, OPTIONS);
    }
  }

  async catchUp(): Promise<void> {
    await this.#target.replicate.from(this.#address, OPTIONS);
  }

  bytes(): number {
    return 0;
  }

  writes(): number {
    return 0;
  }

  async has({ key, value }: SyncDoc): Promise<boolean> {
    return (await this.#target.get(key))['count'] === value.count;
  }

  async close(): Promise<void> {
    this.#replication?.cancel();
    for (const database of [this.#source, this.#target]) await database.close();
    this.#cleanUp();
  }
}
