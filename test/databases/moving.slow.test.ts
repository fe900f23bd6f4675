// After `cutOver`, the application works on the target, and the triggers can always be removed.

import { fromMysql2, fromPg, fromSqlite, sourceReaders, syncTables } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { readMysqlSequences } from '../../src/databases/mysql/mysql-sequences.ts';
import { blockWith } from '../../tools/hosts/guides.ts';
import { hasty } from '../support/databases/hasty-clock.ts';
import { mariadb } from '../support/databases/mariadb.ts';
import { server } from '../support/databases/pair.ts';
import { countInstalled, findingsOf, has, KINDS, usePlaces } from '../support/databases/places.ts';
import { sqliteDrivers } from '../support/databases/sqlite.ts';

const { open, streams } = usePlaces('moving');

const quiet = { quietMs: 0 };
const created = { createTables: true };
const PLAIN = 'create table t (id int primary key); insert into t values (1)';
const [STOP_POSTGRES, STOP_MYSQL, STOP_SQLITE] = [
  'default_transaction_read_only',
  'account lock',
  'query_only',
].map((text) =>
  blockWith('tables', text)
    .trim()
    .split(/(?<=;)\n/),
);

test.each(
  [
    ['postgres', 'serial primary key'],
    ['mysql', 'int auto_increment primary key'],
    ['sqlite', 'integer primary key autoincrement'],
  ].filter(([kind]) => has(kind)),
)('a dry run moves no sequence in %s', async (kind, key) => {
  const schema = `create table t (id ${key})${kind === 'sqlite' ? '' : '; create sequence free'}`;
  const from = await open(kind, `${schema}; insert into t values (1), (50)`);
  const to = await open(kind, schema);
  const next = kind === 'mysql' ? 'nextval(free)' : "nextval('free')";
  const sequences = {
    postgres: "select setval('t_id_seq', 50), setval('free', 7)",
    mysql: 'do setval(free, 7)',
  };
  await from.run(`${sequences[kind] ?? 'select 1'}; delete from t where id = 50`);
  const sync = await streams.start(from, to, ['t']);
  const report = await sync.cutOver({ dryRun: true });
  expect(report.sequences).toEqual([{ table: 't', column: 'id', last: '50' }]);
  await to.run(`delete from t; insert into t values (${kind === 'sqlite' ? 'null' : 'default'})`);
  expect(await to.rows('select id from t')).toEqual([kind === 'postgres' ? '1' : '2']);
  if (kind !== 'sqlite') expect(await to.rows(`select ${next}`)).toEqual(['1']);
});

test.skipIf(!has('mysql'))('a dry run names the grants for the sequences of MariaDB', async () => {
  const schema = 'create table t (id int auto_increment primary key); create sequence free';
  const from = await open('mysql', `${schema}; alter table t auto_increment = 50`);
  const to = await open('mysql', schema);
  await (await streams.start(from, to, ['t'])).close();
  const role = await to.addRole();
  const own = await to.rows("show tables like 'coxswain%'");
  for (const table of ['t', ...own]) {
    await to.run(`grant select, insert, update, delete on ${table} to ${role.name}`);
  }
  await to.run(`grant select on free to ${role.name}; grant process on *.* to ${role.name}`);
  const sync = await streams.start(from, role, ['t']);
  const { message } = await sync.cutOver({ dryRun: true }).catch((error) => error);
  await to.run(/grant alter .*/.exec(message)[0]);
  const [finding] = await findingsOf(sync);
  await to.run(/grant insert .*/.exec(finding.message)[0]);
  expect(await findingsOf(sync)).toEqual([]);
});

describe('a created table numbers its rows', () => {
  const cases = [
    ['mysql', 'postgres', 'id bigint unsigned auto_increment primary key, k int'],
    ['mysql', 'sqlite', 'id int unsigned auto_increment primary key, k int'],
    ['postgres', 'mysql', 'id serial, k int, primary key (k, id)'],
    ['postgres', 'mysql', 'id serial, k int primary key'],
    ['postgres', 'postgres', "id numeric(12) default nextval('s'), k int primary key"],
    ['postgres', 'sqlite', 'id serial primary key, k int'],
    ['sqlite', 'sqlite', 'id integer primary key autoincrement, k int'],
    ['mysql', 'mysql', 'id int not null default nextval(s), k int primary key'],
  ] as const;
  for (const [source, target, columns] of cases) {
    test.skipIf(!has(source, target))(`from ${source} to ${target}, for ${columns}`, async () => {
      const sequence = columns.includes('nextval') ? 'create sequence s;' : '';
      const from = await open(
        source,
        `${sequence} create table t (${columns});
        insert into t (k) values (1), (2), (3); delete from t where k = 3`,
      );
      const to = await open(target);
      const sync = await streams.start(from, to, 'all', created);
      expect((await sync.cutOver(quiet)).warnings).toEqual([]);
      await to.run('insert into t (k) values (4)');
      expect(Number(await to.rows('select id from t where k = 4'))).toBeGreaterThan(3);
    });
  }
});

describe.each(KINDS.filter((kind) => has('postgres', kind)))('a cutover to %s', (kind) => {
  test('names a column without numbering, and rejects until that is accepted', async () => {
    const from = await open('postgres', 'create table t (id serial primary key)');
    const sync = await streams.start(from, await open(kind, PLAIN), ['t'], { deletes: 'sweep' });
    const named = expect.stringContaining('column id of t is numbered in the source, but not');
    await expect(sync.cutOver(quiet)).rejects.toMatchObject({
      code: 'ERR_CUT_OVER',
      retryable: false,
      message: named,
    });
    await expect(sync.cutOver({ strict: false })).rejects.toThrow('accept');
    await expect(sync.cutOver({ ...quiet, accept: ['numbering:t.other'] })).rejects.toThrow('t.id');
    const { warnings } = await sync.cutOver({ ...quiet, strict: true, accept: ['numbering:t.id'] });
    expect([warnings, streams.warnings]).toEqual([[named], [named]]);
  });

  test('names the rows that break a foreign key, with a query that finds them', async () => {
    const schema = (key: string) => `create table p (a int, b int, primary key (a, b));
      create table c (id int primary key, a int, b int ${key})`;
    const from = await open(
      'postgres',
      `${schema('')}; insert into p values (1, 2);
      insert into c values (1, 1, 2), (2, 2, 1), (3, 7, null)`,
    );
    const to = await open(kind, schema(', foreign key (a, b) references p (a, b)'));
    const sync = await streams.start(from, to, 'all', { writeAs: 'replica' });
    const warnings = (await findingsOf(sync)).map(({ message }) => message);
    expect(warnings).toEqual([expect.stringMatching(/^1 of .* foreign key from c to p/)]);
    expect(await to.rows(warnings[0].split(', run ')[1])).toHaveLength(1);
    await from.run('delete from c where id = 2');
    await sync.cutOver(quiet);
  });

  test('moves a sequence of no column if the target has it, and names it otherwise', async () => {
    const from = await open(
      'postgres',
      `${PLAIN}; create sequence lost; create sequence kept;
      select setval('kept', 70)`,
    );
    const to = await open(kind, kind === 'sqlite' ? undefined : 'create sequence kept');
    const sync = await streams.start(from, to, ['t'], created);
    const findings = await findingsOf(sync);
    const names = kind === 'sqlite' ? ['sequence:kept', 'sequence:lost'] : ['sequence:lost'];
    expect(findings.map(({ name }) => name)).toEqual(names);
    if (kind === 'sqlite') return;
    await sync.cutOver({ ...quiet, accept: names });
    expect(await to.rows(`select nextval(${kind === 'mysql' ? 'kept' : "'kept'"})`)).toEqual([
      '71',
    ]);
  });
});

test.skipIf(!has('mysql'))('moving a counter in MariaDB causes no copy', async () => {
  const from = await open(
    'sqlite',
    `create table t (id integer primary key autoincrement);
    insert into t values (1), (2); delete from t where id = 2`,
  );
  const table = 'create table t (id int auto_increment primary key)';
  const to = await open('mysql', table);
  // Without the privilege `process`, a table is known by the second of its last `alter table`.
  const role = await to.addRole();
  const awaitNextSecond = () => to.run('do sleep(1.05)');
  await to.run(`grant all on ${to.name}.* to ${role.name}`);
  const first = await streams.start(from, role, ['t']);
  await awaitNextSecond();
  expect((await first.cutOver(quiet)).sequences).toMatchObject([{ last: '2' }]);
  expect(streams.warnings).toEqual([]);
});

test("MySQL's counter is found after a tablespace", async () => {
  const table = 'CREATE TABLE `t` (\n) /*!50100 TABLESPACE `a` */ ENGINE=InnoDB AUTO_INCREMENT=51';
  const query = async (text) => ({ rows: [text.startsWith('show') ? ['t', table] : ['id', '1']] });
  expect([...(await readMysqlSequences({ query }, 't'))]).toEqual([['id', { last: 50n }]]);
});

describe.skipIf(!has('postgres'))('a cutover from PostgreSQL', () => {
  test('names large objects until the target has them', async () => {
    const object = "select lo_from_bytea(4242, 'x')";
    const [from, to] = [await open('postgres', `${PLAIN}; ${object}`), await open('postgres')];
    const sync = await streams.start(from, to, 'all', created);
    await expect(sync.cutOver(quiet)).rejects.toThrow('large objects');
    await to.run(object);
    await sync.cutOver(quiet);
  });

  test('names materialized views until they are filled', async () => {
    const views = (how: string) => `create materialized view unread as select id from t ${how};
      create materialized view bare as select id from t;
      create materialized view unused as select id from t with no data`;
    const from = await open(
      'postgres',
      `${PLAIN}; ${views('')}; create materialized view lost as select 1`,
    );
    const to = await open(
      'postgres',
      `create table t (id int primary key); ${views('with no data')}`,
    );
    const sync = await streams.start(from, to, ['t']);
    const [lost, ...others] = await findingsOf(sync);
    expect([lost, ...others].map(({ name }) => name)).toEqual([
      'view:lost',
      'view:bare',
      'view:unread',
    ]);
    for (const { message } of others) await to.run(message.split(': ')[1]);
    await sync.cutOver({ ...quiet, accept: [lost.name] });
    expect(await to.rows('select id from unread')).toEqual(['1']);
  });

  test('names a materialized view until it has the present rows', async () => {
    const schema = `${PLAIN};
      create materialized view sums as select sum(id) as t, '{}'::json from t`;
    const from = await open('postgres', `${schema}; insert into t values (2)`);
    const to = await open('postgres', schema);
    const sync = await streams.start(from, to, ['t'], { deletes: 'sweep' });
    const findings = await findingsOf(sync);
    expect(findings).toMatchObject([{ name: 'stale-view:sums' }]);
    await to.run(/refresh materialized view .*/.exec(findings[0].message)[0]);
    await sync.cutOver(quiet);
  });

  test('exempts old rows from a foreign key that is not valid', async () => {
    const tables = 'create table p (id int primary key); create table c (id int primary key)';
    const key = 'alter table c add foreign key (id) references p not valid';
    const from = await open('postgres', `${tables}; insert into c values (1); ${key}`);
    const sync = await streams.start(from, await open('postgres', `${tables}; ${key}`), 'all');
    expect(await sync.cutOver(quiet)).toMatchObject({ rows: 1, warnings: [] });
  });

  test('names the grants that its roles lack for sequences, and these grants help', async () => {
    const schema = 'create table t (id serial primary key); create sequence s';
    const from = await open('postgres', `${schema}; alter sequence s restart with 50`);
    const to = await open('postgres', schema);
    const roles = [await from.addRole(), await to.addRole()];
    for (const [at, place] of [from, to].entries()) {
      await place.run(`create schema coxswain authorization ${roles[at].name};
        grant all on t to ${roles[at].name}`);
    }
    await to.run(`grant all on t_id_seq to ${roles[1].name}`);
    const sync = await streams.start(roles[0], roles[1], 'all');
    for (const [place, count] of [
      [from, 2],
      [to, 1],
    ] as const) {
      const warnings = (await findingsOf(sync)).map(({ message }) => message);
      expect(warnings).toHaveLength(count);
      for (const warning of warnings) await place.run(warning.slice(warning.indexOf('grant ')));
    }
    await sync.cutOver(quiet);
    expect(await to.rows("select nextval('s')")).toEqual(['50']);
  });

  test('succeeds after the statements of the guide have stopped the writers', async () => {
    const [from, to] = [await open('postgres', PLAIN), await open('postgres')];
    const pool = new pg.Pool({ ...server, database: from.name });
    onTestFinished(() => pool.end());
    const sync = await streams.start({ database: fromPg(pool) }, to, ['t'], {
      ...created,
      clock: hasty,
    });
    await from.run('insert into t values (2)');
    for (const statement of STOP_POSTGRES) await from.run(statement.replace('shop', from.name));
    await expect
      .poll(() => pool.query('delete from t where false').catch(String))
      .toContain('read-only');
    await sync.caughtUp();
    expect(await sync.cutOver(quiet)).toMatchObject({ rows: 2 });
    await sync.uninstall();
    expect(await countInstalled(from)).toBe(0);
  });
});

describe.skipIf(!has('mysql', 'postgres'))('a cutover from MariaDB with triggers', () => {
  async function start(options: mysql.PoolOptions, statements = PLAIN) {
    const [from, to] = [await open('mysql', statements), await open('postgres')];
    const pool = mysql.createPool({
      ...mariadb,
      database: from.name,
      connectionLimit: 1,
      ...options,
    });
    onTestFinished(() => pool.end());
    const sync = await streams.start({ database: fromMysql2(pool) }, to, ['t'], {
      ...created,
      capture: 'triggers',
      clock: hasty,
    });
    return { from, pool, sync, to };
  }

  test('succeeds after the statements of the guide have stopped the writers', async () => {
    const { from, sync } = await start({});
    const { name } = await from.addRole();
    const [user] = name.split('@');
    await from.run(`grant all on t to ${name}`);
    const connect = () => mysql.createConnection({ ...mariadb, database: from.name, user });
    const application = (await connect()).on('error', () => undefined);
    (await connect()).on('error', () => undefined);
    await application.query('insert into t values (2)');
    await from.run(STOP_MYSQL[0].replace("'app'@'%'", name));
    await from.run((await from.rows(STOP_MYSQL[1].replace('app', user))).join('\n'));
    await expect(application.query('delete from t')).rejects.toThrow();
    await expect(connect()).rejects.toThrow('locked');
    expect(await sync.cutOver(quiet)).toMatchObject({ rows: 2 });
  });

  test('succeeds if sessions are only read-only by default, and leaves them so', async () => {
    const { from, pool, sync } = await start({});
    await from.run('insert into t values (2)');
    await pool.query('set session transaction read only');
    expect(await sync.cutOver(quiet)).toMatchObject({ rows: 2 });
    await sync.uninstall();
    expect(await countInstalled(from)).toBe(0);
    await expect(pool.query('delete from t')).rejects.toThrow('READ ONLY');
  });

  test('rejects by itself while the stream cannot write, and succeeds afterwards', async () => {
    const { from, sync } = await start({});
    await from.run(
      'insert into t values (2); lock tables coxswain_change read, coxswain_reader read',
    );
    const refusal = await sync.cutOver(quiet).catch((error) => error);
    await from.run('unlock tables');
    expect(refusal).toMatchObject({
      code: 'ERR_CUT_OVER',
      message: expect.stringMatching(/read-only.*account lock/),
    });
    expect(await sync.cutOver(quiet)).toMatchObject({ rows: 2 });
  });

  test("is not affected by the pool's typeCast and queryFormat, which stay in place", async () => {
    const typeCast = (field) => field.string('latin1');
    const queryFormat = (sql: string) => sql.replace(/:\w+/g, '7');
    const bytes =
      "create table t (id int primary key, v blob); insert into t values (1, x'fffe41')";
    const { pool, to } = await start({ queryFormat, typeCast }, bytes);
    expect(await to.rows('select v from t')).toEqual(['\\xfffe41']);
    expect((await pool.query('select :seven as n'))[0]).toEqual([{ n: '7' }]);
  });
});

test.skipIf(!has('postgres'))(
  'a pool of pg that asks for binary results changes no value',
  async () => {
    const [from, to] = [await open('postgres', PLAIN), await open('postgres')];
    const pool = new pg.Pool({ ...server, database: from.name, binary: true });
    onTestFinished(() => pool.end());
    await streams.start({ database: fromPg(pool) }, to, ['t'], created);
    expect(await to.rows('select id from t')).toEqual(['1']);
  },
);

test('a cutover from SQLite needs a connection that may write', async () => {
  const [from, to] = [await open('sqlite', PLAIN), await open('sqlite')];
  const own = sqliteDrivers[0].open(from.name);
  const sync = await streams.start({ database: fromSqlite(own) }, to, ['t'], created);
  await from.run(STOP_SQLITE[0]);
  await expect(from.run('delete from t')).rejects.toThrow('readonly');
  await sync.cutOver({ dryRun: true });
  own.exec(STOP_SQLITE[0]);
  await expect(sync.cutOver(quiet)).rejects.toThrow(/cutOver.*read-only.*connection of its own/);
  await sync.close();
  own.close();
});

describe.each(KINDS.filter((kind) => has('postgres', kind)))('the triggers in %s', (kind) => {
  const named = { ...created, name: 'shop', capture: 'triggers' };

  test('are removed by a second uninstall if the source has failed the first one', async () => {
    const [from, to] = [await open(kind, PLAIN), await open('postgres')];
    await (await streams.start(from, to, ['t'], named)).close();
    let isDown = false;
    const method = kind === 'sqlite' ? 'transact' : 'connect';
    const down = () =>
      kind === 'sqlite' ? expect.unreachable('down') : Promise.reject(new Error('down'));
    const flaky = {
      ...from.database,
      [method]: (...values) => (isDown ? down() : from.database[method](...values)),
    };
    const sync = await syncTables({
      from: flaky,
      to: to.database,
      tables: ['t'],
      name: 'shop',
      start: false,
    });
    isDown = true;
    await expect(sync.uninstall()).rejects.toThrow('down');
    isDown = false;
    await sync.uninstall();
    await sync.uninstall();
    expect([await countInstalled(from), await countInstalled(to)]).toEqual([0, 0]);
  });

  test('of other readers are named by uninstall, and removed only one by one', async () => {
    const from = await open(kind, PLAIN);
    const targets = [await open('postgres'), await open('postgres'), await open('postgres')];
    await (await streams.start(from, targets[0], ['t'], named)).close();
    const [lost] = await sourceReaders(from.database);
    const kept = await streams.start(from, targets[1], ['t'], named);
    await (await streams.start(from, targets[2], ['t'], named)).uninstall();
    expect(streams.warnings).toHaveLength(2);
    expect(streams.warnings.join()).toContain(`remove: '${lost.id}'`);
    await expect(sourceReaders(from.database, { remove: 'shop' })).rejects.toThrow(lost.id);
    const left = await sourceReaders(from.database, { remove: lost.id });
    expect(left).toEqual([
      { id: expect.not.stringContaining(lost.id), stream: 'shop', idleMs: expect.any(Number) },
    ]);
    await from.run('insert into t values (2)');
    await kept.caughtUp();
    expect([await targets[1].rows('select id from t'), kept.status().errorCount]).toEqual([
      ['1', '2'],
      0,
    ]);
    await kept.close();
    expect(await sourceReaders(from.database, { remove: 'all' })).toEqual([]);
    expect(await countInstalled(from)).toBe(0);
  });
});

test.skipIf(!has('postgres'))(
  'sourceReaders refuses a pool that fromPg has not adapted',
  async () => {
    await expect(sourceReaders(new pg.Pool())).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
    });
  },
);
