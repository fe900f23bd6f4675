// After `createTables` and `cutOver`, the application finds its defaults, indexes and foreign keys.
import { describe, expect, test } from 'vitest';
import { findingsOf, has, KINDS, usePlaces } from '../support/databases/places.ts';

const { open, streams } = usePlaces('created', 3);

const created = { createTables: true };
const namesOf = async (sync) => (await findingsOf(sync)).map(({ name }) => name);
const statementOf = ({ message }) => /: ((?:create|alter) .*)$/s.exec(message)[1];
const INDEXES = {
  postgres: "select indexname from pg_indexes where tablename = 'orders'",
  mysql: `select distinct index_name from information_schema.statistics
    where table_schema = database() and table_name = 'orders'`,
  sqlite: "select name from pragma_index_list('orders')",
};
const SHOP = `create table users (id int primary key, code int not null unique,
    credit int default -10, title varchar(20) default 'it''s new');
  create table orders (id int primary key, buyer int, total int,
    foreign key (buyer) references users (id) on delete cascade);
  create index by_total on orders (total, buyer);
  insert into users (id, code) values (1, 1); insert into orders values (1, 1, 5)`;

for (const [source, target] of KINDS.flatMap((one) => KINDS.map((other) => [one, other]))) {
  test.skipIf(!has(source, target))(`from ${source} to ${target}, a shop works`, async () => {
    const [from, to] = [await open(source, SHOP), await open(target)];
    const sync = await streams.start(from, to, 'all', created);
    expect((await to.rows(INDEXES[target])).join()).toContain('by_total');
    await from.run(`insert into users (id, code) values (2, 2); insert into orders values (2, 2, 5);
      update users set code = 9 where id = 1; update users set code = 1 where id = 2`);
    expect(streams.warnings).toEqual([]);
    const accept = source === 'mysql' && target !== 'mysql' ? ['collation'] : [];
    await sync.cutOver({ quietMs: 0, accept });
    expect([streams.warnings.length, sync.status().errorCount]).toEqual([accept.length, 0]);

    if (target === 'sqlite') await to.run('pragma foreign_keys = on');
    await expect(to.run('insert into users (id, code) values (3, 1)')).rejects.toThrow(/uni|dup/i);
    await expect(to.run('insert into orders values (3, 7, 0)')).rejects.toThrow(/foreign key/i);
    await to.run('insert into users (id, code) values (3, 3); delete from users where id = 1');
    expect(await to.rows('select credit, title from users where id = 3')).toEqual(["-10|it's new"]);
    expect(await to.rows('select id from orders')).toEqual(['2']);
  });
}

describe.each(KINDS.filter((kind) => has(kind)))('in %s', (kind) => {
  test.each([
    ['where', [{ from: 'users', where: { id: 1 } }, 'orders'], {}],
    ['constants', 'all', { constants: { shop: 1 } }],
    ['deletes', 'all', { deletes: 'keep' }],
  ])('with %s, unique and foreign keys are only findings', async (_, tables, options) => {
    const [from, to] = [await open(kind, SHOP), await open(kind)];
    const sync = await streams.start(from, to, tables, { ...created, ...options });
    expect((await to.rows(INDEXES[kind])).join()).toContain('by_total');
    const [unique, key, ...others] = await findingsOf(sync);
    expect([unique.name, key.name, others]).toEqual([
      expect.stringMatching(/^index:users\./),
      'foreign-key:orders.buyer',
      [],
    ]);
    await to.run(statementOf(unique));
    if (kind !== 'sqlite') await to.run(statementOf(key));
    expect(await namesOf(sync)).toEqual(kind === 'sqlite' ? [key.name] : []);
  });

  test('the default and the unique key of a converted column are only findings', async () => {
    const [from, to] = [await open(kind, SHOP), await open(kind)];
    const convert = { code: () => '0', credit: () => '0', title: 'asIs' };
    const sync = await streams.start(from, to, 'all', { ...created, convert });
    const names = ['default:users.credit', expect.stringMatching(/^index:users\./)];
    expect(await namesOf(sync)).toEqual(names);
  });

  test('a dropped index stays dropped, and is a finding for every later stream', async () => {
    const [from, to] = [await open(kind, SHOP), await open(kind)];
    await (await streams.start(from, to, 'all', created)).close();
    await to.run(`drop index by_total${kind === 'mysql' ? ' on orders' : ''}`);
    const sync = await streams.start(from, to, 'all', created);
    expect(await namesOf(sync)).toEqual(['index:orders.by_total']);
    await sync.uninstall();
    const next = await streams.start(from, to, 'all', { deletes: 'sweep' });
    expect(await namesOf(next)).toEqual(['index:orders.by_total']);
  });

  test('a table of the user is left as it is', async () => {
    const own = 'create table orders (id int primary key, buyer int, total int)';
    const [from, to] = [await open(kind, SHOP), await open(kind, own)];
    const sync = await streams.start(from, to, 'all', created);
    expect(await namesOf(sync)).toEqual(['foreign-key:orders.buyer']);
    expect((await to.rows(INDEXES[kind])).join()).not.toContain('by_total');
  });

  test('renamed tables and columns keep their keys', async () => {
    const [from, to] = [await open(kind, SHOP), await open(kind)];
    const users = { from: 'users', to: 'people', columns: { id: 'nr', code: 'pin' } };
    await (await streams.start(from, to, [users, 'orders'], created)).cutOver({ quietMs: 0 });
    await expect(to.run('insert into people values (2, 1)')).rejects.toThrow(/uni|dup/i);
    await expect(to.run('insert into orders values (3, 7, 0)')).rejects.toThrow(/foreign key/i);
  });

  test('an expression stays in its dialect, and a generated column is a finding', async () => {
    const table = `create table t (id int primary key, n int default (3 + 4),
      twice int generated always as ((n + 0) * 2) stored); insert into t (id) values (1)`;
    const [from, to] = [await open(kind, table), await open(kind)];
    const sync = await streams.start(from, to, 'all', created);
    const findings = await findingsOf(sync);
    expect(findings.map(({ name }) => name)).toEqual(['generated:t.twice']);
    await to.run(statementOf(findings[0]));
    await sync.cutOver({ quietMs: 0 });
    await to.run('insert into t (id) values (2)');
    expect(await to.rows('select twice from t')).toEqual(['14', '14']);
  });
});

test.skipIf(!has('mysql', 'postgres'))(
  'MariaDB gets defaults for times and long texts',
  async () => {
    const from = await open(
      'postgres',
      `create table t (id int primary key, made timestamptz default now(), ok bool default true,
      note text default 'a\\b', mail text unique); create index by_note on t (note)`,
    );
    const to = await open('mysql');
    const sync = await streams.start(from, to, 'all', created);
    const [finding, ...others] = await findingsOf(sync);
    expect([finding.name, others, streams.warnings]).toEqual(['index:t.t_mail_key', [], []]);
    await to.run(statementOf(finding));
    await sync.cutOver({ quietMs: 0 });
    await to.run('insert into t (id) values (1)');
    expect(await to.rows('select made is null, ok, note from t')).toEqual(['0|1|a\\b']);
  },
);

test.skipIf(!has('mysql', 'postgres'))('a key that is refused each time is given up', async () => {
  const from = await open(
    'postgres',
    `create table p (id int primary key);
    create table c (id int primary key references p on delete set null)`,
  );
  const sync = await streams.start(from, await open('mysql'), 'all', created);
  expect(await namesOf(sync)).toEqual(['foreign-key:c.id']);
});

describe.skipIf(!has('mysql', 'postgres'))('from MariaDB to PostgreSQL', () => {
  test('what is not certain is a finding, whose statement works', async () => {
    const from = await open(
      'mysql',
      `set sql_mode = '';
      create table t (id int primary key, active tinyint(1) not null default 1,
        n int default (3 + 4), never date default '0000-00-00', flags bit(3) default b'101',
        seen datetime default current_timestamp on update current_timestamp);
      insert into t (id) values (1)`,
    );
    const to = await open('postgres');
    const sync = await streams.start(from, to, 'all', created);
    const findings = await findingsOf(sync);
    const names = ['boolean:t.active', 'default:t.n', 'on-update:t.seen'];
    expect(findings.map(({ name }) => name)).toEqual(names);
    for (const finding of findings.slice(0, 2)) await to.run(statementOf(finding));
    await sync.cutOver({ quietMs: 0, accept: [names[2]] });
    await to.run(`${statementOf(findings[2])}; insert into t (id) values (2);
      update t set seen = '2000-01-01' where id = 1; update t set active = false where id = 1`);
    expect(await to.rows("select active, n, never, flags, seen > '2001-01-01' from t")).toEqual([
      'f|7|null|5|t',
      't|7|null|5|t',
    ]);
  });

  test('a foreign key that the rows break is a finding, and stops nothing', async () => {
    const from = await open(
      'mysql',
      `create table p (code varchar(2) primary key); insert into p values ('DE');
      create table c (id int primary key, code varchar(2), foreign key (code) references p (code));
      insert into c values (1, 'de')`,
    );
    const to = await open('postgres');
    const sync = await streams.start(from, to, 'all', created);
    const accept = ['collation'];
    expect((await namesOf(sync)).sort()).toEqual([...accept, 'foreign-key:c.code']);
    expect(streams.warnings).toEqual([expect.stringMatching(/lacks its foreign key.*violates/)]);
    await from.run("update c set code = 'DE'");
    const finding = (await findingsOf(sync)).at(0);
    expect(finding.message).not.toContain('violates');
    await to.run(statementOf(finding));
    await sync.cutOver({ quietMs: 0, accept });
  });
});

test.skipIf(!has('postgres'))('PostgreSQL keeps partial indexes and special keys', async () => {
  const from = await open(
    'postgres',
    `create schema "a b"; create table "a b".p (id int primary key, mail text, tag text default '',
      constraint one_tag unique (tag) deferrable);
    create unique index one_mail on "a b".p (lower(mail)) where id > 0;
    create table c (id int primary key); insert into c values (1);
    alter table c add foreign key (id) references "a b".p deferrable initially deferred not valid`,
  );
  const to = await open('postgres');
  await (await streams.start(from, to, 'all', created)).cutOver({ quietMs: 0 });
  const design = `select indexdef from pg_indexes where schemaname = 'a b' union all
    select conname || pg_get_constraintdef(oid) from pg_constraint where contype in ('f', 'u')
      and connamespace::regnamespace::text !~ 'coxswain|pg_catalog'`;
  expect(await to.rows(design)).toEqual(await from.rows(design));
});
