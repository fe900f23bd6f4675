// Streams of tables that 0.8.0 has begun or takes back, from the bundle of make-streams.ts.
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import * as current from 'coxswain/databases';
import { describe, expect, onTestFinished, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { createMemoryTarget } from '../support/databases/followed.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, server } from '../support/databases/pair.ts';
import { sqliteDrivers } from '../support/databases/sqlite.ts';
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
    return { pool, run, connect: (library) => library.fromMysql2(pool) };
  },
  async SQLite() {
    const file = sqliteDrivers[0].open(join(tempFolder(), 'tables.db'));
    onTestFinished(() => file.close());
    const run = async (text) => (/^select/.test(text) ? file.prepare(text).all() : file.exec(text));
    return { run, connect: (library) => library.fromSqlite(file) };
  },
};
const IS_PRESENT = { PostgreSQL: server, MariaDB: mariadb, SQLite: true };

function importRelease() {
  const root = unpack('streams-2510727');
  const packages = fileURLToPath(new URL('../../node_modules', import.meta.url));
  symlinkSync(packages, join(root, 'node_modules'));
  return import(pathToFileURL(join(root, 'databases.mjs')).href);
}

async function startStream(library, from, to, options = {}) {
  const ends = { from: from.connect(library), to: to.connect(library) };
  const sync = await library.syncTables({ ...ends, tables: ['orders'], ...options });
  onTestFinished(() => sync.close());
  await drained(sync);
  return sync;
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
      const start = (library) => startStream(library, from, to);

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

describe.skipIf(!mariadb || !server).each([
  ['have been dropped', 0],
  ['are still there', 3],
])('a stream that has moved to the binary log, and whose triggers %s', (_, triggers) => {
  test('is stopped or copied by 0.8.0, misses no row, and moves again', async () => {
    const [from, to] = [await OPENERS.MariaDB('from'), await OPENERS.PostgreSQL('to')];
    for (const side of [from, to])
      await side.run('create table orders (id int primary key, n int)');
    const rows = async () =>
      (await to.run('select * from orders order by id')).map((row) => Object.values(row).join());
    const release = await importRelease();
    await from.run('insert into orders values (1, 0), (2, 0), (3, 0)');
    await (await startStream(release, from, to)).close();

    // An open transaction keeps the triggers from being dropped.
    const session = await from.pool.getConnection();
    if (triggers > 0) await session.query('begin; select * from orders');
    const moved = await startStream(current, from, to);
    await from.run('insert into orders values (4, 0)');
    await moved.caughtUp();
    await moved.close();
    await session.query('commit');
    session.release();
    expect(await from.run('show triggers')).toHaveLength(triggers);
    await from.run(`update orders set n = 1 where id = 1; delete from orders where id = 2;
      insert into orders values (5, 0)`);

    const stopping = startStream(release, from, to, { onLost: 'stop' });
    await expect(stopping).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
    expect(await rows()).toEqual(['1,0', '2,0', '3,0', '4,0']);
    const back = await startStream(release, from, to);
    expect(await rows()).toEqual(['1,1', '3,0', '4,0', '5,0']);
    await back.close();

    await from.run('delete from orders where id = 3; insert into orders values (6, 0)');
    await startStream(current, from, to);
    expect(await rows()).toEqual(['1,1', '4,0', '5,0', '6,0']);
  });
});

test.skipIf(!server)('0.8.0 continues a custom sink, and keeps its record', async () => {
  const from = await OPENERS.PostgreSQL('from');
  const { rows, sink } = createMemoryTarget();
  const to = { connect: () => sink };
  await from.run('create table orders (id int primary key); insert into orders values (1)');
  await (await startStream(current, from, to, { deletes: 'keep' })).close();
  await from.run('insert into orders values (2)');
  const old = await startStream(await importRelease(), from, to, { deletes: 'keep' });
  await old.copy();
  await old.caughtUp();
  await old.close();
  expect(rows('orders')).toEqual(['1', '2']);
  await expect(startStream(current, from, to)).rejects.toThrow("pass deletes: 'keep' again");
});
