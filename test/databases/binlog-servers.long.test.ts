// The binary log on servers of the test's own: late commits, restarts, purges and failovers.

import { fromMysql2, syncTables } from 'coxswain/databases';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/host/index.ts';
import { createMemoryTarget } from '../support/databases/followed.ts';
import { type LoggedDatabase, openLogged } from '../support/databases/logged.ts';
import {
  findMysqlProgram,
  type MysqlProcess,
  startMysql,
} from '../support/databases/mysql-process.ts';

const ITEMS = 'create table items (id int primary key); insert into items values (1)';
const DURABLE = ['--sync-binlog=1', '--innodb-flush-log-at-trx-commit=1'];
const DIALECTS = {
  mariadb: {
    flags: [],
    primary: 'master',
    reset: 'reset master',
    follow: (port: number) => `change master to master_host = '127.0.0.1', master_port = ${port},
      master_user = 'root', master_use_gtid = slave_pos; start slave`,
  },
  mysql: {
    flags: ['--gtid-mode=ON', '--enforce-gtid-consistency', '--plugin-load=semisync_source.so'],
    primary: 'source',
    reset: 'reset binary logs and gtids',
    follow: (port: number) => `change replication source to source_host = '127.0.0.1',
      source_port = ${port}, source_user = 'root', source_auto_position = 1; start replica`,
  },
};

for (const kind of ['mariadb', 'mysql'] as const) {
  const program = findMysqlProgram(kind);
  if (program === undefined) console.warn(`Tests of the log of ${kind} are skipped: no server.`);
  const { flags, follow, primary, reset } = DIALECTS[kind];
  const startServer = (id: number, ...more: readonly string[]) =>
    startMysql(kind, program ?? '', [...DURABLE, ...flags, `--server-id=${id}`, ...more]);

  describe.skipIf(program === undefined)(`the binary log of ${kind}`, () => {
    let server: MysqlProcess;
    let db: LoggedDatabase;
    beforeAll(async () => {
      server = await startServer(1);
    }, 300_000);
    beforeEach(async () => {
      db = await openLogged({ host: '127.0.0.1', port: server.port, user: 'root' });
      await db.run(ITEMS);
    });
    afterEach(() => db.close());
    afterAll(() => server.stop());

    test('is continued by GTID on a replica, unless that lacks transactions', async () => {
      const replica = await startServer(2, '--log-slave-updates');
      try {
        const admin = db.openPool({ port: replica.port, database: 'mysql' });
        const pool = db.openPool({ port: replica.port });
        const countThere = () => pool.query('select * from items').then(([it]) => it, String);
        await admin.query(follow(server.port));
        const [moving, ahead] = [await db.start(['items']), await db.start(['items'])];
        await moving.sync.close();
        await db.run('insert into items values (2)');
        await expect.poll(countThere).toHaveLength(2);
        await admin.query('stop replica; reset replica all');
        await db.run('insert into items values (3)');
        await ahead.sync.caughtUp();
        await ahead.sync.close();
        const from = fromMysql2(pool);
        await expect(db.start(['items'], { from, target: ahead })).rejects.toThrow('lacks');
        await pool.query('insert into items values (4)');
        const { copied, rows, sync } = await db.start(['items'], { from, target: moving });
        expect([rows('items'), copied()]).toEqual([['1', '2', '4'], []]);
        await sync.close();

        // The pool reaches one server, and the connection for the log the other.
        const split = { ...fromMysql2(db.pool), driver: from.driver };
        const { sink: to } = createMemoryTarget();
        const options = { to, tables: ['items'], capture: 'binlog', logger: silentLogger } as const;
        await expect(syncTables({ ...options, from: split })).rejects.toThrow('two servers');
      } finally {
        await replica.stop();
      }
    });

    test('is not read past a transaction that is logged, but not yet visible', async () => {
      const { copied, rows, sync } = await db.start(['items']);
      const semi = `global rpl_semi_sync_${primary}`;
      await db.run(`set ${semi}_timeout = 600000, ${semi}_wait_point = 'AFTER_SYNC';
        set ${semi}_enabled = 1`);
      const committing = db.run('insert into items values (2)');
      const waiting = "select 1 from information_schema.processlist where state like '%semi-sync%'";
      await expect.poll(() => db.select(waiting)).toEqual(['1']);
      await sync.caughtUp();
      const before = rows('items');
      await db.run(`set ${semi}_enabled = 0`);
      await committing;
      await sync.caughtUp();
      expect([before, rows('items'), copied()]).toEqual([['1'], ['1', '2'], []]);
    });

    test('is continued after a crash, with full metadata', async () => {
      const { copied, rows, sync } = await db.start(['items']);
      await db.run('insert into items values (2)');
      await server.restart();
      await db.run("set global binlog_row_metadata = 'FULL'; insert into items values (3)");
      await sync.caughtUp();
      expect([rows('items'), copied()]).toEqual([['1', '2', '3'], []]);
    });

    test('is refused for a setting, with its statement', async () => {
      await db.run("set global binlog_format = 'MIXED'");
      const starting = db
        .start(['items'])
        .finally(() => db.run("set global binlog_format = 'ROW'"));
      await expect(starting).rejects.toThrow(/run set \w+ binlog_format = 'ROW'/);
    });

    test('causes a copy if it was purged, but a stop after a drop or a reset', async () => {
      const target = await db.start(['items']);
      await target.sync.close();
      await db.run('insert into items values (2); flush binary logs');
      const purge = async () => {
        const last = (await db.select('show binary logs')).at(-1)?.split(',')[0];
        await db.run(`purge binary logs to '${last}'`);
        return db.select('show binary logs');
      };
      await expect.poll(purge).toHaveLength(1);
      const { copied, rows, sync } = await db.start(['items'], { target });
      expect([rows('items'), copied()]).toEqual([['1', '2'], ['items']]);
      await sync.close();
      await db.run('drop table items; create table items (id int primary key); flush binary logs');
      await expect.poll(purge).toHaveLength(1);
      await expect(db.start(['items'], { target })).rejects.toThrow('dropped and created again');
      await db.run(reset);
      await expect(db.start(['items'], { target })).rejects.toThrow('was reset');
      expect(rows('items')).toEqual(['1', '2']);
    });
  });
}
