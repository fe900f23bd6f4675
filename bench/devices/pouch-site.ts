// A site of PouchDB on LevelDB, which does not sync its writes to disk.
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { CATALOGUE, type Site, type SiteSpec } from './site.ts';

/** As many as coxswain sends at once. PouchDB's own default of 100 makes it slower. */
const BATCHES = { batch_size: 1000 };

/** The packages are installed in a directory of their own, and have no types. */
const load = createRequire(resolve('bench/peers/pouchdb/package.json'));

export function hasPouchdb(): boolean {
  try {
    return Boolean(load.resolve('express-pouchdb'));
  } catch {
    return false;
  }
}

export async function openPouchSite({ folder, url }: SiteSpec): Promise<Site> {
  mkdirSync(folder, { recursive: true });
  const Local = load('pouchdb').defaults({ prefix: `${folder}/` });
  const database = new Local(CATALOGUE);
  await database.info();
  const serve = () => load('express-pouchdb')(Local, { mode: 'minimumForPouchDB' });
  let live: { cancel(): void } | undefined;
  return {
    handler: url === undefined ? serve() : () => undefined,
    load: (docs) => database.bulkDocs([...docs].map(([_id, doc]) => ({ _id, ...doc }))),
    get: (key) => database.get(key),
    set: (_namespace, _id, doc) => database.put({ ...doc, _id }),
    async catchUp() {
      live?.cancel();
      const hub = `${url}/${CATALOGUE}`;
      // In the second round, each direction passes over what the other one has brought.
      for (let round = 0; round < 2; round++) await database.sync(hub, BATCHES);
      live = database.sync(hub, { ...BATCHES, live: true, retry: true });
    },
    pause: () => live?.cancel(),
    watch(_namespace, changed) {
      database.changes({ live: true, since: 'now' }).on('change', changed);
    },
    close() {
      live?.cancel();
      return database.close();
    },
  };
}
