// A created table compares, refuses and numbers values as its source does, or `cutOver` says so.
import { describe, expect, test } from 'vitest';
import { findingsOf, has, KINDS, type Kind, usePlaces } from '../support/databases/places.ts';

const { open, streams } = usePlaces('rules');

async function move(source: Kind, target: Kind, statements: string, tables: unknown = 'all') {
  const [from, to] = [await open(source, statements), await open(target)];
  return { from, to, sync: await streams.start(from, to, tables, { createTables: true }) };
}

/** Expects these findings, runs their statements, and cuts over. */
async function finish({ sync, to }, names: readonly unknown[] = []): Promise<void> {
  const findings = await findingsOf(sync);
  expect(findings.map(({ name }) => name)).toEqual(names);
  expect(streams.warnings).toEqual([]);
  for (const { message } of findings) await to.run(/:\s((?:create|alter) .*)$/s.exec(message)[1]);
  await sync.cutOver({ quietMs: 0 });
}

const PAIRS = KINDS.flatMap((one) => KINDS.map((other) => [one, other])).filter((it) => has(...it));
const IGNORE_CASE = {
  postgres: `create collation ci
      (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    create table u (id int primary key, mail varchar(99) collate ci not null default 'x' unique)`,
  mysql: `create table u (id int primary key,
    mail varchar(99) collate utf8mb4_general_ci not null default 'x' unique)`,
  sqlite: "create table u (id int primary key, mail text collate nocase not null default 'x')",
};

describe.each(PAIRS)('from %s to %s', (source, target) => {
  const isSame = source === target;

  test('a column still ignores case', async () => {
    const rows = "insert into u values (1, 'ANN')";
    const moved = await move(source, target, `${IGNORE_CASE[source]}; ${rows}`);
    const { from, sync, to } = moved;
    await from.run("update u set mail = 'Ann'");
    if (target === 'sqlite' && !isSame) {
      const message = expect.stringMatching(/again with: "u": "mail" text collate nocase$/i);
      return expect(await findingsOf(sync)).toEqual([{ name: 'collation', message }]);
    }
    await finish(moved, isSame ? [] : ['collation']);
    await to.run('insert into u (id) values (2)');
    expect(await to.rows("select mail from u where mail in ('ann', 'X')")).toEqual(['Ann', 'x']);
  });

  test('a check still refuses rows', async () => {
    const table = `create table u (id int primary key, n int, s varchar(9),
      constraint u_sane check (n >= 0 and s in ('n', 'it''s'))); insert into u values (1, 1, 'n')`;
    const moved = await move(source, target, table);
    if (target === 'sqlite' && !isSame) {
      const [{ message, name }] = await findingsOf(moved.sync);
      expect(name).toBe('check:u.u_sane');
      await moved.to.run(`drop table u; create table u (id, n, s, ${message.split('with: ')[1]})`);
    } else {
      const others = source === 'mysql' ? ['collation'] : [];
      await finish(moved, isSame ? [] : ['check:u.u_sane', ...others]);
    }
    await moved.to.run("insert into u values (2, 0, 'n')");
    await expect(moved.to.run("insert into u values (3, -1, 'n')")).rejects.toThrow('u_sane');
  });

  test('a foreign key to a table outside the stream is a finding', async () => {
    const tables = `create table p (id int primary key);
      create table c (id int primary key, p int, foreign key (p) references p (id))`;
    const moved = await move(source, target, tables, ['c']);
    if (target === 'sqlite')
      return expect(await findingsOf(moved.sync)).toMatchObject([{ name: 'foreign-key:c.p' }]);
    await moved.to.run(`create table p (id ${source === 'sqlite' ? 'bigint' : 'int'} primary key)`);
    await finish(moved, ['foreign-key:c.p']);
    await expect(moved.to.run('insert into c values (1, 1)')).rejects.toThrow(/foreign key/i);
  });
});

describe.each(KINDS.filter((kind) => has('mysql', kind)))('from MariaDB to %s', (target) => {
  test('an unsigned number and a set still refuse other values', async () => {
    const table = `create table u (id int unsigned auto_increment primary key, n int unsigned,
      s set('a', 'it''s', 'ab') collate utf8mb4_bin);
      insert into u values (1, 0, 'a,it''s,ab'), (2, null, '')`;
    const moved = await move('mysql', target, table);
    const names = target === 'mysql' ? [] : ['check:u.n_unsigned', 'check:u.s_set'];
    if (target === 'sqlite') {
      const findings = await findingsOf(moved.sync);
      expect(findings.map(({ name }) => name)).toEqual(names);
      const checks = findings.map(({ message }) => message.split('with: ')[1]);
      await moved.to.run(`drop table u; create table u (id, n, s, ${checks})`);
    } else await finish(moved, names);
    await moved.to.run("insert into u values (3, 0, 'a,ab'), (4, 1, ''), (5, null, null)");
    for (const values of ["-1, 'a'", "1, 'b'", "1, 'a,c'"]) {
      await expect(moved.to.run(`insert into u values (6, ${values})`)).rejects.toThrow();
    }
  });

  test('a foreign key into another database is a finding', async () => {
    const other = await open('mysql', 'create table p (id int primary key)');
    const moved = await move(
      'mysql',
      target,
      `create table p (id int primary key);
      create table c (id int primary key, p int, foreign key (p) references ${other.name}.p (id))`,
    );
    const findings = await findingsOf(moved.sync);
    await moved.from.run('drop table c');
    const message = expect.stringMatching(new RegExp(`references .${other.name}...p. `));
    expect(findings).toEqual([{ name: 'foreign-key:c.p', message }]);
  });
});

test('a check that SQLite may not know is only a finding', async () => {
  const table = 'create table u (id int primary key, n int check (u.n > 0) check (abs(n) < 9))';
  const tables = [{ from: 'u', to: 'v' }];
  const { sync, to } = await move('sqlite', 'sqlite', table, tables);
  expect(await findingsOf(sync)).toMatchObject([{ message: expect.stringContaining('u.n > 0') }]);
  await expect(to.run('insert into v values (1, 9)')).rejects.toThrow(/check/i);
});

describe.skipIf(!has('postgres'))('within PostgreSQL', () => {
  test('a domain keeps its check, and a check that is not valid waits', async () => {
    const moved = await move(
      'postgres',
      'postgres',
      `create domain word as text check (value <> 'VALUE');
      create table u (id int primary key, "A b" word); insert into u values (-1, 'a');
      alter table u add constraint late check (id > 0) not valid`,
    );
    expect(await findingsOf(moved.sync)).toMatchObject([{ name: 'check:u.late' }]);
    await expect(moved.to.run("insert into u values (2, 'VALUE')")).rejects.toThrow('word_check');
  });

  test('sequences keep their steps, names and columns', async () => {
    const tables = ['h', 'down', 'a', 'b', 'plain', 'loose'];
    const moved = await move(
      'postgres',
      'postgres',
      `create table h (id bigint primary key);
      create sequence h_seq start 50 increment 50 owned by h.id;
      alter table h alter id set default nextval('h_seq');
      create table down (id int generated always as identity (increment -2) primary key);
      create table a (id serial primary key);
      create table b (id bigint primary key default nextval('a_id_seq'));
      create table plain (id serial primary key); create schema other; create sequence other.g;
      create table loose (id numeric primary key default nextval('other.g'));
      ${tables.map((table) => `insert into ${table} default values`).join('; ')}`,
    );
    await finish(moved);
    await moved.sync.uninstall();
    const next = [
      ...tables.map((table) => `insert into ${table} default values returning id`),
      "select nextval('h_seq'), nextval('other.g'), pg_get_serial_sequence('a', 'id')",
    ];
    for (const text of next) expect(await moved.to.rows(text)).toEqual(await moved.from.rows(text));
  });
});

describe.skipIf(!has(...KINDS))('between kinds', () => {
  test('enums and required dates are findings, and so is text without an index', async () => {
    const moved = await move(
      'mysql',
      'postgres',
      `create table u (id int primary key, r enum('user', 'it''s'), note text,
        d datetime not null, e date not null)`,
    );
    await finish(moved, ['not-null:u', 'check:u.r_enum', 'collation']);
    const insert = (values) => moved.to.run(`insert into u values (1, ${values}, now())`);
    await expect(insert("'other', '', now()")).rejects.toThrow('r_enum');
    await expect(insert("'user', '', null")).rejects.toThrow('not-null');
    await insert("'it''s', '', now()");
  });

  test('a step that the target cannot take is a finding', async () => {
    const table = 'create table u (id int generated always as identity (increment 2) primary key)';
    const { sync } = await move('postgres', 'mysql', table);
    expect(await findingsOf(sync)).toMatchObject([{ name: 'sequence:u.id' }]);
  });

  test('a default in the local time of another zone is a finding', async () => {
    const from = await open(
      'postgres',
      `create table u (id int primary key, at timestamp default now(),
        z timestamptz default now())`,
    );
    await from.run(`alter database ${from.name} set timezone = 'Asia/Tokyo'`);
    // Only a new session has that zone.
    const role = await from.addRole();
    await from.run(`alter role ${role.name} superuser`);
    const to = await open('postgres');
    const sync = await streams.start(role, to, 'all', { createTables: true });
    await finish({ sync, to }, ['default:u.at']);
    await to.run('insert into u (id) values (1)');
    expect(await to.rows("select at - (z at time zone 'UTC') from u")).toEqual(['09:00:00']);
  });

  test('a zone that the pool has set counts too', async () => {
    const table = 'create table u (id int primary key, at timestamp default now())';
    const { sync } = await move('postgres', 'sqlite', `set timezone = 'Asia/Tokyo'; ${table}`);
    const message = expect.stringContaining('Asia/Tokyo');
    expect(await findingsOf(sync)).toEqual([{ name: 'default:u.at', message }]);
  });

  test('keys on both ends of a foreign key can be made to ignore case', async () => {
    const moved = await move(
      'mysql',
      'postgres',
      `create table p (id varchar(9) primary key); insert into p values ('DE');
      create table q (id int primary key, p varchar(9), foreign key (p) references p (id));
      insert into q values (1, 'DE')`,
    );
    await finish(moved, ['collation']);
    await moved.to.run("insert into q values (2, 'de')");
    await expect(moved.to.run("insert into p values ('de')")).rejects.toThrow('duplicate');
  });

  test('foreign keys on text work in MariaDB', async () => {
    const moved = await move(
      'postgres',
      'mysql',
      `create table p (id text primary key, code bytea unique);
      create table c (id int primary key, p text references p, code bytea references p (code))`,
    );
    await finish(moved);
    for (const values of ["'a', null", "null, 'a'"])
      await expect(moved.to.run(`insert into c values (1, ${values})`)).rejects.toThrow(/foreign/);
  });

  test('a column has the type that its converter returns', async () => {
    const convert = {
      id: 'uuid',
      other: 'uuid',
      at: 'unixSeconds',
      took: 'seconds',
      b: 'utf8Text',
      local: { zone: '+02:00' },
    };
    const moved = await move(
      'mysql',
      'postgres',
      `create table u (id binary(16) primary key, other binary(16), at int, took int, b blob,
        local datetime); insert into u values (unhex(repeat('ab', 16)), unhex(repeat('cd', 16)),
        60, 90, 'hi', '1970-01-01 02:02')`,
      [{ from: 'u', convert }],
    );
    await finish(moved);
    const text = `select left(id::text, 9), left(other::text, 9), extract(epoch from at)::int,
      took, b, extract(epoch from local)::int from u`;
    expect(await moved.to.rows(text)).toEqual(['abababab-|cdcdcdcd-|60|00:01:30|hi|120']);
  });
});
