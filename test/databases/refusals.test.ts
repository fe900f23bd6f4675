// What cannot be replicated is refused at once, with the statement that corrects it.
import { fromPg, syncTables } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TcpProxy } from '../../tools/chaos/tcp-proxy.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('syncTables refuses', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('a table that one of the databases does not have', async () => {
    await expect(pair.sync(['nowhere'])).rejects.toMatchObject({
      code: 'ERR_SCHEMA',
      message: expect.stringContaining('table nowhere does not exist'),
    });
    await pair.from.query('create table half ("Id" bigint primary key, name varchar(9) not null)');
    const error = await pair.sync(['half']).catch((reason: Error) => reason);
    const statement = String(error).split('does not exist: ')[1];
    expect(statement).toBe(
      'create table half ("Id" bigint not null, "name" character varying(9) not null, ' +
        'primary key ("Id"))',
    );
    await pair.to.query(String(statement));
    await pair.sync(['half']);
  });

  test('a table without a primary key, on either side', async () => {
    await pair.both('create table keyless (a int not null, b int)');
    const withoutKey = { code: 'ERR_SCHEMA', message: expect.stringContaining('add primary key') };
    await expect(pair.sync(['keyless'])).rejects.toMatchObject(withoutKey);
    await pair.from.query('alter table keyless add primary key (a)');
    const withoutUnique = {
      code: 'ERR_SCHEMA',
      message: expect.stringContaining('add unique ("a")'),
    };
    await expect(pair.sync(['keyless'])).rejects.toMatchObject(withoutUnique);
  });

  test('a column that the target lacks, or that the source cannot fill', async () => {
    await pair.from.query('create table wide (id int primary key, "Extra" text[])');
    await pair.to.query('create table wide (id int primary key)');
    const lacking = 'alter table "public"."wide" add column "Extra" text[]';
    await expect(pair.sync(['wide'])).rejects.toThrow(lacking);
    await pair.to.query(`${lacking}; alter table wide add must int not null`);
    await expect(pair.sync(['wide'])).rejects.toThrow('alter column "must" drop not null');
    await expect(pair.sync([{ from: 'wide', columns: ['none'] }])).rejects.toThrow(
      'no column none',
    );
  });

  test('a view, the same table, and one target for two tables', async () => {
    await pair.both(`
      create table solid (id int primary key);
      create table other (id int primary key);
      create view thin as select * from solid`);
    await expect(pair.sync(['thin'])).rejects.toThrow('thin is a view; only tables');
    const itself = { from: fromPg(pair.from), to: fromPg(pair.from), tables: ['solid'] };
    await expect(syncTables(itself)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
    const twice = [{ from: 'solid', to: 'other' }, 'other'];
    await expect(pair.sync(twice)).rejects.toThrow('is the target of two tables');
  });

  test('a role that lacks a right', async () => {
    await pair.both('create table secret (id int primary key)');
    const role = `${server?.prefix}_reader`;
    await pair.from.query(`create role ${role} login`);
    const { database } = pair.from.options;
    const pool = new pg.Pool({ ...server, database, user: role });
    const options = { from: fromPg(pool), to: fromPg(pair.to), tables: ['secret'] };
    await expect(syncTables(options)).rejects.toThrow('grant select on "public"."secret"');
    await pair.from.query(`grant select on secret to ${role}`);
    await expect(syncTables(options)).rejects.toThrow('grant all on schema coxswain');
    await pair.from.query(`grant all on schema coxswain to ${role};
      grant all on all tables in schema coxswain to ${role}`);
    await expect(syncTables(options)).rejects.toThrow('grant trigger on "public"."secret"');
    await pool.end();
    await pair.from.query(`drop owned by ${role}; drop role ${role}`);
  });

  test('to install anything itself if it is told so, but runs once others have', async () => {
    const own = await openPair('migrated');
    await own.both('create table careful (id int primary key)');
    const unprepared = { code: 'ERR_SCHEMA', message: expect.stringContaining('ddl().target') };
    await expect(own.sync(['careful'], { install: false })).rejects.toMatchObject(unprepared);
    const statements = await (await own.sync(['careful'], { start: false })).ddl();
    await own.to.query(statements.target);
    const unnoted = { code: 'ERR_SCHEMA', message: expect.stringContaining('ddl().source') };
    await expect(own.sync(['careful'], { install: false })).rejects.toMatchObject(unnoted);
    await own.from.query(statements.source);
    const sync = await own.sync(['careful'], { install: false });
    await own.from.query('insert into careful values (1)');
    await sync.caughtUp();
    await own.same('select * from careful');
    await own.close();
  });

  test('a server that cannot be reached, by name', async () => {
    const line = await TcpProxy.open(() => server);
    line.refuse();
    const pool = new pg.Pool({ host: '127.0.0.1', port: line.port, database: 'reports' });
    const options = { from: fromPg(pool), to: fromPg(pair.to), tables: ['solid'] };
    const error = await syncTables(options).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'ERR_DATABASE', retryable: true });
    expect(String(error)).toContain(`reports at 127.0.0.1:${line.port}: `);
    await pool.end();
    line.close();
    const connectionString = 'postgres://joe:secret@db.example:6000/shop?ssl=true';
    expect(fromPg(new pg.Pool({ connectionString })).label).toBe('shop at db.example:6000');
  });

  test('options that it does not know or accept', async () => {
    const accepted = { from: fromPg(pair.from), to: fromPg(pair.to), tables: ['solid'] };
    const wrong: readonly (readonly [object, string])[] = [
      [{ tables: [] }, 'tables'],
      [{ tables: [7] }, 'tables'],
      [
        { tables: ['solid', 'solid'] },
        'each table once; to fill two tables from one, call syncTables',
      ],
      [{ tables: [{ from: 'solid', column: 'id' }] }, "'column'"],
      [{ from: pair.from, to: {} }, 'syncTables: to'],
      [{ deletes: 'drop' }, 'sweep, keep'],
      [{ table: 'solid' }, "'table'"],
      [
        {
          from: { ...accepted.from, dialect: 'mysql' },
          tables: [{ from: 'solid', deletedColumn: 'gone' }],
        },
        'only for PostgreSQL',
      ],
      [{ notify: true, capture: 'timestamps' }, 'triggers in PostgreSQL'],
    ];
    for (const [change, message] of wrong) {
      const error = await syncTables({ ...accepted, ...change }).catch((reason: unknown) => reason);
      expect(error).toMatchObject({ code: 'ERR_INVALID_OPTION' });
      expect(String(error)).toContain(message);
    }
    expect(() => fromPg({} as pg.Pool)).toThrow('fromPg: pool');
  });
});
