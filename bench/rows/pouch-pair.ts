// Two PouchDB databases for the sync bench. PouchDB is installed in a folder of its own.
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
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
  readonly replicate: { to(target: Database, options: object): Replication };
  bulkDocs(docs: readonly object[]): Promise<readonly Written[]>;
  get(id: string): Promise<Readonly<Record<string, unknown>>>;
  close(): Promise<void>;
}

interface PouchDB {
  new (name: string, options: { readonly adapter: string }): Database;
  plugin(plugin: unknown): void;
}

/** As many as coxswain sends at once. PouchDB's own default of 100 makes it slower. */
const OPTIONS = { batch_size: 1000 };

const require = createRequire(new URL('../peers/pouchdb/package.json', import.meta.url));

export async function openPouchPair(medium: SyncMedium): Promise<SyncPair> {
  // They are not dependencies of this package, but of the one in bench/peers/pouchdb.
  const [PouchDB, memory] = ['pouchdb', 'pouchdb-adapter-memory'].map((name) => require(name)) as [
    PouchDB,
    unknown,
  ];
  PouchDB.plugin(memory);
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-pouchdb-'));
  const adapter = medium === 'memory' ? 'memory' : 'leveldb';
  const [source, target] = ['a', 'b'].map((name) => new PouchDB(join(folder, name), { adapter }));
  if (source === undefined || target === undefined) throw new Error('there are no databases');
  return new PouchPair(source, target, folder);
}

class PouchPair implements SyncPair {
  readonly #source: Database;
  readonly #target: Database;
  readonly #folder: string;
  /** The latest revision of each document, without which it cannot be written again. */
  readonly #revisions = new Map<string, string>();
  #replication: Replication | undefined;
  #written = 0;
  #copied = 0;
  #arrived: () => void = () => undefined;
  #failed: (error: Error) => void = () => undefined;

  constructor(source: Database, target: Database, folder: string) {
    this.#source = source;
    this.#target = target;
    this.#folder = folder;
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
    this.#replication = this.#source.replicate
      .to(this.#target, { ...OPTIONS, live: true })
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
      await this.#source.replicate.to(this.#target, OPTIONS);
    }
  }

  async catchUp(): Promise<void> {
    await this.#source.replicate.to(this.#target, OPTIONS);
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
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
