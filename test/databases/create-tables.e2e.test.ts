// Tables that the target lacks, for every pair of dialects; and streams that share a table.
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import {
  createStreams,
  has,
  KINDS,
  type Kind,
  openPlace,
  type Place,
} from '../support/databases/places.ts';

const SCHEMAS: Readonly<Record<Kind, string>> = {
  postgres: `create extension citext; create schema "Types";
    create type "Types".mood as enum ('it''s ok', 'sad'); create domain flag as boolean not null;
    create domain moods as "Types".mood[]; create type pair as (m "Types".mood, n numeric(4, 1));
    create type span as range (subtype = float8);
    create table "order" (id serial primary key, m "Types".mood, f flag, l moods, p pair, s span,
      c citext, i interval, t time, n numeric(70, 35), v varchar(20000), ch char(4), b bytea,
      a int[], z timestamptz, r real, twice int generated always as (id * 2) stored);
    insert into "order" values (1, 'sad', true, '{sad}', '(sad,1.5)', '[1,2)', 'Aa', '1 day',
      '24:00',
      1e-35, 'x ', 'ab', '\\x00ff', '{1}', '2024-02-29 23:59:59.999999+00', 0.1);
    create table lines (a text, b text, c bytea, d boolean, primary key (a, b, c, d));
    insert into lines values (repeat('k', 200), 'a', 'b', true), (repeat('k', 200), 'A', 'b',
      true)`,
  mysql: `create table \`order\` (id int auto_increment primary key, m enum('it''s ok', 'sad'),
    s set('a', 'b'),
      t time(3), y year, u bigint unsigned, bits bit(64), f float, d decimal(65, 30), j json,
        p point,
      z timestamp(6) null default current_timestamp(6), l varchar(9) character set latin1,
        b binary(2));
    insert into \`order\` values (1, 'sad', 'a,b', '-838:59:59', 2024, 18446744073709551615,
      18446744073709551615, 0.1, 1e-30, '{"a": 1}', point(1, 2), '2024-02-29 23:59:59.999999',
        'été', 'ab');
    create table \`lines\` (a enum('z', 'a'), b time, c varbinary(9), primary key (a, b, c));
    insert into \`lines\` values ('z', '38:30:00', 'x'), ('a', '-01:00:00', 'y')`,
  sqlite: `create table "order" (id integer primary key, t text, b blob, r real, d decimal,
    at datetime, x, o boolean);
    insert into "order" values (1, '007', x'00ff', 0.30000000000000004, 12.5, '1999', 'five', 1);
    create table lines (a text, b int, c any, primary key (a, b)) strict;
    insert into lines values ('a', 1, '007'), ('A', 1, 7)`,
};

const kinds = KINDS.filter((kind) => has(kind));
const streams = createStreams();
const sources = new Map<Kind, Place>();
const targets = new Map<Kind, Place>();
const place = (places: Map<Kind, Place>, kind: Kind) => places.get(kind) ?? expect.unreachable();
const quote = (kind: Kind, name: string) => (kind === 'mysql' ? `\`${name}\`` : `"${name}"`);

beforeAll(async () => {
  for (const kind of kinds) {
    sources.set(kind, await openPlace(kind, 'create_a'));
    targets.set(kind, await openPlace(kind, 'create_b'));
    await place(sources, kind).run(SCHEMAS[kind]);
  }
});
afterEach(() => streams.end());
afterAll(() => Promise.all([...sources.values(), ...targets.values()].map((each) => each.close())));

describe.each(kinds.flatMap((one) => kinds.map((other) => [one, other] as const)))(
  'from %s to %s',
  (source, target) => {
    test('proposed tables and created ones take every row', async () => {
      const [from, to] = [place(sources, source), place(targets, target)];
      const names = ['order', 'lines'];
      // A key with a time needs triggers in MariaDB and MySQL.
      const capture = 'triggers';
      const error = await streams
        .start(from, to, names, { capture })
        .catch((reason: Error) => reason);
      expect(error).toMatchObject({ code: 'ERR_SCHEMA' });
      await to.run(String(error).split('does not exist: ')[1] ?? '');
      for (const createTables of [false, true]) {
        const sync = await streams.start(from, to, names, { capture, createTables });
        if (source === 'mysql' && target === 'sqlite' && !createTables) {
          // The integers of SQLite have a sign. No later pair reads this source.
          await expect(sync.caughtUp()).rejects.toThrow('has too many digits');
          await from.run('update `order` set u = u div 2, bits = bits >> 1');
          await sync.caughtUp();
        }
        expect(await sync.rejected()).toEqual([]);
        await sync.copy();
        await sync.caughtUp();
        expect(await sync.verify()).toMatchObject({ equal: true });
        await sync.close();
        for (const [at, name] of names.map((each) => quote(target, each)).entries()) {
          expect(await to.rows(`select count(*) from ${name}`)).toEqual([String(at + 1)]);
          await to.run(`drop table ${name}`);
        }
      }
    });
  },
);

describe.skipIf(!has('postgres'))('createTables in PostgreSQL', () => {
  test('creates schemas, and numbers new rows as the source does', async () => {
    const [from, to] = [place(sources, 'postgres'), place(targets, 'postgres')];
    await from.run(`create schema "Sales"; create table "Sales"."user" (id int
      generated always as identity primary key);
      insert into "Sales"."user" overriding system value values (7);
        create table "a.b" (id serial primary key)`);
    await streams.start(from, to, ['Sales.user', 'a.b'], { createTables: true });
    await to.run('insert into "Sales"."user" default values; insert into "a.b" default values');
    expect(await to.rows('select * from "Sales"."user"')).toEqual(['1', '7']);
  });
});

describe.skipIf(!has('mysql', 'postgres'))('from MariaDB or MySQL', () => {
  test('bits arrive as bits in PostgreSQL, and an enum keeps its emoji', async () => {
    const [from, to] = [place(sources, 'mysql'), place(targets, 'postgres')];
    await from.run(`create table masks (k bit(4) primary key, v bit(8),
        e enum('😀') charset utf8mb4);
      insert into masks values (2, 10, '😀')`);
    await to.run('create table masks (k bit(6) primary key, v varbit, e text)');
    const sync = await streams.start(from, to, ['masks']);
    expect(await to.rows('select * from masks')).toEqual(['000010|00001010|😀']);
    expect(await sync.verify()).toMatchObject({ equal: true });
    await streams.start(from, place(targets, 'mysql'), ['masks'], { createTables: true });
    expect(await place(targets, 'mysql').rows('select e from masks')).toEqual(['😀']);
  });

  test('two columns whose names PostgreSQL would cut to one are refused', async () => {
    const [from, to] = [place(sources, 'mysql'), place(targets, 'postgres')];
    const name = 'n'.repeat(63);
    await from.run(`create table wordy (id int primary key, ${name}a int, ${name}b int)`);
    await expect(streams.start(from, to, ['wordy'])).rejects.toThrow('with the option columns');
  });
});

describe.each(kinds)('streams that share a table in %s', (kind) => {
  test.skipIf(!has('postgres'))('never delete the rows of another source', async () => {
    const [from, to] = [place(sources, 'postgres'), place(targets, kind)];
    const [north, south] = [`north_${kind}`, `south_${kind}`];
    await from.run(`create table ${north} (id int primary key); insert into ${north} values (1);
      create table ${south} (id int primary key); insert into ${south} values (2)`);
    await to.run('create table merged (id int primary key)');
    const first = await streams.start(from, to, [{ from: north, to: 'merged' }]);
    const tables = [{ from: south, to: 'merged' }];
    await expect(streams.start(from, to, tables)).rejects.toThrow("pass deletes: 'keep'");
    const second = await streams.start(from, to, tables, { deletes: 'keep' });
    await first.copy();
    await first.caughtUp();
    await from.run(`truncate ${south}`);
    await second.caughtUp();
    expect(await to.rows('select * from merged')).toEqual(['1', '2']);
    expect(streams.warnings.join()).toMatch(/not swept.*truncate of its source was skipped/);
    await second.close();

    const error = await streams
      .start(from, to, [{ from: north, to: 'merged' }], { name: 'fourth' })
      .catch(String);
    await to.run(String(error).split('run this: ')[1] ?? '');
    await first.copy();
    await first.caughtUp();
    expect(await to.rows('select * from merged')).toEqual(['1']);
  });

  test('are refused if they would form a loop', async () => {
    const [a, b] = [place(sources, kind), place(targets, kind)];
    const c = place(targets, kinds.find((each) => each !== kind) ?? kind);
    const [ring, third] = [`ring_${kind}`, `third_${kind}`];
    for (const each of [a, b]) await each.run(`create table ${ring} (id int primary key)`);
    await c.run(`create table ${third} (id int primary key)`);
    const first = await streams.start(a, b, [ring]);
    const loop = { code: 'ERR_SCHEMA', message: expect.stringContaining('would close a loop') };
    await expect(streams.start(b, a, [ring])).rejects.toMatchObject(loop);
    await streams.start(b, c, [{ from: ring, to: third }]);
    await expect(streams.start(c, a, [{ from: third, to: ring }])).rejects.toMatchObject(loop);
    await first.uninstall();
    await streams.start(b, a, [ring]);
  });
});
