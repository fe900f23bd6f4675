// `cutOver` compares the present definitions of both sides, whoever has made the target's tables.
import { describe, expect, test } from 'vitest';
import { findingsOf, has, usePlaces } from '../support/databases/places.ts';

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

  test('is no finding if the source distinguishes case, or the target has no text', async () => {
    const table = (one, other) => `create table t (id int primary key, a ${one}, b ${other})`;
    const from = await open('mysql', table('text collate utf8mb4_bin', 'char(36)'));
    const sync = await streams.start(from, await open('postgres', table('text', 'uuid')), 'all');
    expect(await namesOf(sync)).toEqual([]);
  });
});

test.skipIf(!has('postgres'))('each finding has a line, without control characters', async () => {
  const table = (type) => `create table t (id ${type} primary key, "a\u001b" ${type})`;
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
