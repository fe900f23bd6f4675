// `cutOver` compares the present definitions of both sides, whoever has made the target's tables.
import { describe, expect, test } from 'vitest';
import { findingsOf, has, KINDS, usePlaces } from '../support/databases/places.ts';

const { open, streams } = usePlaces('findings', 3);

const namesOf = async (sync) => (await findingsOf(sync)).map(({ name }) => name);
const statementOf = ({ message }) => /:\s((?:create|alter|drop) .*)$/s.exec(message)[1];

describe.skipIf(!has('mysql', 'postgres'))('text that ignores case only in the source', () => {
  const users = `create table users (id int primary key, mail varchar(99) not null unique,
    name varchar(99) default 'x')`;

  test.each([
    ['createTables', 'select 1'],
    ['the user', `${users}; create index on users (mail varchar_pattern_ops)`],
    [
      'the user, with a domain',
      `create domain word as text; ${users.replace(/v\S+(?= d)/, 'word')}`,
    ],
  ])('is a finding in a table made by %s, with or without an index', async (_, schema) => {
    const from = await open('mysql', `${users}; insert into users values (1, 'ANN@a', 'ANN')`);
    const to = await open('postgres', schema);
    const sync = await streams.start(from, to, 'all', { createTables: true });
    const findings = await findingsOf(sync);
    expect(findings).toMatchObject([{ name: 'collation' }]);
    await to.run(statementOf(findings[0]));
    await from.run("update users set mail = 'Ann@a', name = 'Ann'");
    await sync.cutOver({ quietMs: 0 });
    const found = "select mail, name from users where name = 'ann' and mail like 'ann@%'";
    expect(await to.rows(found)).toEqual(['Ann@a|Ann']);
    await expect(to.run("insert into users values (2, 'ann@a')")).rejects.toThrow('duplicate');
  });

  test('is one finding for all tables, which has only the columns that are left', async () => {
    const schema = ['a', 'b', 'c']
      .map((name) => `create table ${name} (id int primary key, x text, y text)`)
      .join('; ');
    const [from, to] = [await open('mysql', schema), await open('postgres', schema)];
    const sync = await streams.start(from, to, 'all');
    await to.run('create extension citext; alter table a alter x type citext');
    const [{ message }] = await findingsOf(sync);
    expect(message).toContain('in 5 of its columns');
    expect(message.split('\n').filter((line) => line.startsWith('alter table'))).toHaveLength(3);
    const { warnings } = await sync.cutOver({ quietMs: 0, accept: ['collation'] });
    expect(warnings).toEqual([message]);
  });

  test.each(['postgres', 'mysql'])('is corrected on both ends of a key in %s', async (kind) => {
    const schema = (text) => `create table a (id ${text} primary key);
      create table b (id int primary key, a ${text},
        foreign key (a) references a (id) on delete cascade)`;
    const rows = "insert into a values ('DE'); insert into b values (1, 'DE')";
    const from = await open('mysql', `${schema('varchar(9)')}; ${rows}`);
    const exact = kind === 'mysql' ? ' collate utf8mb4_bin' : '';
    const to = await open(kind, schema(`varchar(9)${exact}`));
    const sync = await streams.start(from, to, 'all');
    await to.run(statementOf((await findingsOf(sync))[0]));
    await from.run("insert into a values ('FR')");
    await sync.cutOver({ quietMs: 0 });
    await to.run("insert into b values (2, 'de'), (3, 'fr'); delete from a where id = 'de'");
    expect(await to.rows('select id from b')).toEqual(['3']);
  });

  test('includes an enum that has become text, but not one that is still an enum', async () => {
    const table = (name, type) => `create table ${name} (id int primary key, role ${type})`;
    const [a, b] = ['a', 'b'].map((name) => table(name, "enum('user', 'admin')"));
    const from = await open('mysql', `${a}; ${b}; insert into a values (1, 'user')`);
    const own = `create type kind as enum ('user', 'admin'); ${table('b', 'kind')}`;
    const to = await open('postgres', own);
    const sync = await streams.start(from, to, 'all', { createTables: true });
    await sync.caughtUp();
    const findings = await findingsOf(sync);
    expect(findings.map(({ name }) => name)).toContain('collation');
    expect(findings.map(({ message }) => message).join()).toContain('in 1 of its columns');
    for (const finding of findings) await to.run(statementOf(finding));
    await sync.cutOver({ quietMs: 0 });
    expect(await to.rows("select id from a where role = 'USER'")).toEqual(['1']);
    await expect(to.run("insert into a values (2, 'guest')")).rejects.toThrow('check');
  });

  test('is no finding if the source distinguishes case, or the target has no text', async () => {
    const table = (one, other) => `create table t (id int primary key, a ${one}, b ${other})`;
    const from = await open('mysql', table('text collate utf8mb4_bin', 'char(36)'));
    const sync = await streams.start(from, await open('postgres', table('text', 'uuid')), 'all');
    expect(await namesOf(sync)).toEqual([]);
  });
});

test.skipIf(!has('postgres'))('each finding has a line, without control characters', async () => {
  const table = (type) => `create table t (id ${type} primary key, "a\u001b" ${type} not null)`;
  const from = await open('postgres', table('serial'));
  const sync = await streams.start(from, await open('postgres', table('int')), 'all');
  const error = await sync.cutOver({ dryRun: true }).catch((each) => each);
  const names = String(error).match(/^- \S+/gm);
  expect(names).toEqual(['- numbering:t.id:', '- numbering:t.a\\u001b:']);
  expect(error.stack).toContain(error.message);
});

test.each(['postgres', 'mysql'].filter((kind) => has(kind)))(
  'one dry run names the grants for all sequences in %s',
  async (kind) => {
    const key = kind === 'mysql' ? 'int auto_increment' : 'serial';
    const schema = `create table a (id ${key} primary key);
      create table b (id ${key} primary key${kind === 'mysql' ? '' : ', n serial'})`;
    const counters = 'alter table a auto_increment = 9; alter table b auto_increment = 9';
    const from = await open(kind, kind === 'mysql' ? `${schema}; ${counters}` : schema);
    const to = await open(kind, schema);
    const role = await to.addRole();
    await to.run(
      kind === 'mysql'
        ? `grant select, insert, update, delete, create on ${to.name}.* to ${role.name}`
        : `create schema coxswain authorization ${role.name}; grant all on a, b to ${role.name}`,
    );
    const sync = await streams.start(from, role, 'all');
    const error = await sync.cutOver({ dryRun: true }).catch((each) => each);
    expect(error.code).toBe('ERR_SCHEMA');
    await to.run(/grant .*/.exec(error.message)[0]);
    expect(await namesOf(sync)).toEqual([]);
  },
);

/** A migration, the findings that it causes, and a statement whose outcome it changes. */
const MIGRATIONS = [
  [
    'drop index by_n on u; create unique index by_n on u (n)',
    ['index:u.by_n'],
    'insert into u (id, n) values (2, 1)',
  ],
  [
    'drop index by_m on u; create unique index by_m on u (m, n)',
    ['index:u.by_m'],
    'insert into u (id, n, m) values (2, 2, 1)',
  ],
  ['alter table u alter d set default 0', ['default:u.d'], 'insert into u (id) values (2)'],
  [
    `alter table c drop foreign key k;
    alter table c add constraint k2 foreign key (u) references u (id) on delete restrict`,
    ['foreign-key:c.u'],
    'delete from u',
  ],
  [
    "alter table u modify s varchar(50) collate utf8mb4_bin default 'a'",
    ['type:u.s'],
    "update u set s = 'abcdefghij'",
  ],
  ['alter table u modify m bigint', ['type:u.m'], 'update u set m = 5000000000'],
  ['alter table u modify p decimal(9, 3) default 1.5', ['type:u.p'], 'update u set p = 1.125'],
  [
    'alter table u drop constraint u_low; alter table u add constraint u_low check (n < 50)',
    ['check:u.u_low'],
    'update u set n = 20',
  ],
] as const;

/** In a table of the user's, a rule that only the target has is the user's design. */
const REMOVALS = [
  [
    'drop index by_m on u',
    [expect.stringMatching(/^extra-index:u\./)],
    'insert into u (id, m) values (2, 1)',
  ],
  ['alter table c drop foreign key k', ['extra-foreign-key:c.u'], 'insert into c values (2, 9)'],
  ['alter table u drop constraint u_low', ['extra-check:u.u_low'], 'update u set n = 20'],
  ['alter table u modify d int not null', ['extra-default:u.d'], 'insert into u (id) values (2)'],
  ['alter table u modify d int null default 1', ['extra-not-null:u.d'], 'update u set d = null'],
] as const;

describe.each(['postgres', 'mysql'].filter((kind) => has('mysql', kind)))('in %s', (kind) => {
  const schema = (collation: string) => `create table u (id int primary key, n int, m int,
      d int not null default 1, s varchar(5) ${collation} default 'a', p decimal(5, 2) default 1.5,
      constraint u_low check (n < 10));
    create index by_n on u (n); create unique index by_m on u (m);
    create table c (id int primary key, u int,
      constraint k foreign key (u) references u (id) on delete cascade)`;
  const EXACT = 'collate utf8mb4_bin';

  async function migrate(own: string | undefined, migration: string, names, write: string) {
    const rows = 'insert into u (id, n, m) values (1, 1, 1); insert into c values (1, 1)';
    const [from, to] = [await open('mysql', `${schema(EXACT)}; ${rows}`), await open(kind, own)];
    const sync = await streams.start(from, to, 'all', { createTables: true });
    for (const finding of await findingsOf(sync)) await to.run(statementOf(finding));
    await from.run(migration);
    const findings = await findingsOf(sync);
    expect(findings.map(({ name }) => name)).toEqual(names);
    for (const finding of findings) await to.run(statementOf(finding));
    await sync.cutOver({ quietMs: 0 });
    const outcome = async (place) => [
      await place.run(write).then(
        () => 'accepted',
        () => 'refused',
      ),
      await place.rows('select * from u'),
    ];
    expect(await outcome(to)).toEqual(await outcome(from));
  }

  test.each([...MIGRATIONS, ...REMOVALS])('a created table follows: %s', (...args) =>
    migrate(undefined, ...args),
  );

  test.each(MIGRATIONS.filter(([sql]) => !sql.includes('by_m')))(
    "a table of the user's follows: %s",
    (...args) => migrate(schema(kind === 'mysql' ? EXACT : ''), ...args),
  );
});

test.skipIf(!has('mysql', 'postgres'))('the same rules in other words are no finding', async () => {
  const from = await open(
    'mysql',
    `alter database collate utf8mb4_bin;
    create table u (id int unsigned auto_increment primary key, mail varchar(191) not null unique,
      ok tinyint(1) default 1, price decimal(8, 2) default 2, rank_ double unsigned,
      text int, data json,
      role enum('a', 'b') default 'a', day datetime(3) default '2020-01-01',
      made datetime(3) default current_timestamp(3), n int check (n between -1 and 5), key (n));
    create table c (id int primary key, u int unsigned, foreign key (u) references u (id))`,
  );
  const to = await open(
    'postgres',
    `create table u (id serial primary key, mail text not null constraint one unique,
      ok boolean default true, price numeric default 2.0, rank_ float8, text int, data jsonb,
      role text default 'a' check (role in ('b', 'a')), day timestamp(3) default '2020-01-01',
      made timestamp default now(), n int check (n >= -1 and n <= 5), unique (n, price));
    create table c (id int primary key, u int references u on delete no action)`,
  );
  expect(await findingsOf(await streams.start(from, to, 'all'))).toEqual([]);
});

test.each(
  [
    ['mysql', 'mysql'],
    ['mysql', 'postgres'],
    ['postgres', 'postgres'],
  ].filter((kinds) => has(...kinds)),
)('a new value of an enum goes from %s to %s', async (source, target) => {
  const [table, migration] =
    source === 'mysql'
      ? [
          "create table t (id int primary key, e enum('a'))",
          "alter table t modify e enum('a', 'b')",
        ]
      : [
          "create type e as enum ('a'); create table t (id int primary key, e e)",
          "alter type e add value 'b'",
        ];
  const [from, to] = [await open(source, table), await open(target)];
  const sync = await streams.start(from, to, 'all', { createTables: true });
  for (const finding of await findingsOf(sync)) await to.run(statementOf(finding));
  await from.run(migration);
  await to.run(statementOf((await findingsOf(sync))[0]));
  await sync.cutOver({ quietMs: 0 });
  await to.run("insert into t values (1, 'b')");
});

describe.each(KINDS.filter((kind) => has(kind)))('a table that stays behind in %s', (kind) => {
  const orders = 'create table orders (id int primary key)';
  const refunds = `create table refunds (id int primary key, o int,
    foreign key (o) references orders (id)); create table other (id int primary key)`;

  test('is a finding if it refers to a listed table, until a stream takes it', async () => {
    const [from, to] = [await open(kind, orders), await open(kind, orders)];
    const sync = await streams.start(from, to, ['orders']);
    for (const place of [from, to]) await place.run(refunds);
    expect(await namesOf(sync)).toEqual(['table:refunds']);
    const second = await streams.start(from, to, ['refunds']);
    expect(await namesOf(sync)).toEqual([]);
    await second.cutOver({ quietMs: 0 });
    await second.uninstall();
    expect(await namesOf(sync)).toEqual([]);
  });

  test('is no finding if the option except names it', async () => {
    const [from, to] = [await open(kind, `${orders}; ${refunds}`), await open(kind, orders)];
    const sync = await streams.start(from, to, 'all', { except: ['refunds', 'other'] });
    expect(await namesOf(sync)).toEqual([]);
  });
});
