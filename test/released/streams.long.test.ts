// Streams of tables that 0.8.0 has begun, from the bundle of make-streams.ts.
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import * as current from 'coxswain/databases';
import { describe, expect, onTestFinished, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, server } from '../support/databases/pair.ts';
import { hasSqlite, sqliteDrivers } from '../support/databases/sqlite.ts';
import { tempFolder } from '../support/open-cluster/members.ts';
import { unpack } from './unpack.ts';

const OPENERS = {
  async PostgreSQL(side) {
    const pair = await openPair(`released_${side}`);
    onTestFinished(() => pair.close());
    const run = async (text) => (await pair.from.query(text)).rows;
    return { run, connect: (library) => library.fromPg(pair.from) };
  },
  async MariaDB(side) {
    const { drop, pool } = await openMariadb(`released_${side}`);
    onTestFinished(drop);
    const run = async (text) => (await pool.query(text))[0];
    return { run, connect: (library) => library.fromMysql2(pool) };
  },
  async SQLite() {
    const file = sqliteDrivers[0].open(join(tempFolder(), 'tables.db'));
    onTestFinished(() => file.close());
    const run = async (text) => (/^select/.test(text) ? file.prepare(text).all() : file.exec(text));
    return { run, connect: (library) => library.fromSqlite(file) };
  },
};
const IS_PRESENT = { PostgreSQL: server, MariaDB: mariadb, SQLite: hasSqlite };

function importRelease() {
  const root = unpack('streams-2510727');
  const packages = fileURLToPath(new URL('../../node_modules', import.meta.url));
  symlinkSync(packages, join(root, 'node_modules'));
  return import(pathToFileURL(join(root, 'databases.mjs')).href);
}

describe.each(Object.keys(OPENERS))('a stream of 0.8.0 from %s', (source) => {
  for (const target of Object.keys(OPENERS)) {
    const isAbsent = !IS_PRESENT[source] || !IS_PRESENT[target];
    test.skipIf(isAbsent)(`to ${target} continues without a copy`, async () => {
      const [from, to] = [await OPENERS[source]('from'), await OPENERS[target]('to')];
      const columns = 'id integer primary key, item varchar(20), cents integer';
      await from.run(`create table orders (${columns})`);
      await to.run(`create table orders (${columns} check (cents >= 0))`);
      const rows = async () =>
        (await to.run('select * from orders order by id')).map((row) => Object.values(row).join());
      const start = async (library) => {
        const ends = { from: from.connect(library), to: to.connect(library) };
        const sync = await library.syncTables({ ...ends, tables: ['orders'] });
        onTestFinished(() => sync.close());
        await drained(sync);
        return sync;
      };

      await from.run("insert into orders values (1, 'tea', 1), (2, 'jam', 2), (3, 'ham', 3)");
      const old = await start(await importRelease());
      await from.run("insert into orders values (4, 'rejected', -4)");
      await old.caughtUp();
      await old.close();
      await from.run("insert into orders values (5, 'größe', 5)");
      await from.run('update orders set cents = 20 where id = 2');
      await from.run('delete from orders where id = 3');
      // Only a copy would undo this.
      await to.run("update orders set item = 'not copied' where id = 1");

      const sync = await start(current);
      expect(await rows()).toEqual(['1,not copied,1', '2,jam,20', '5,größe,5']);
      expect(sync.status().rejected).toBe(1);
      await from.run('update orders set cents = 4 where id = 4');
      await sync.copy();
      await sync.caughtUp();
      expect(await rows()).toEqual(['1,tea,1', '2,jam,20', '4,rejected,4', '5,größe,5']);
      expect(sync.status().rejected).toBe(0);
    });
  }
});
