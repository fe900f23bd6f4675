// `tables: 'all'`: the tables that it takes, and those that it names as skipped.
import { syncTables } from 'coxswain/databases';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { createStreams, has, KINDS, type Kind, openPlace } from '../support/databases/places.ts';

const streams = createStreams();
afterEach(() => streams.end());
const CREATING = { createTables: true };

async function open(source: Kind, target: Kind, statements: string) {
  const [from, to] = await Promise.all([openPlace(source, 'all_a'), openPlace(target, 'all_b')]);
  onTestFinished(async () => void (await Promise.all([from.close(), to.close()])));
  await from.run(statements);
  return { from, to };
}

const keyed = (name: string) =>
  `create table ${name} (id int primary key); insert into ${name} values (1);`;

/** Whatever else a catalog of this kind lists, the tables among it, and those that are skipped. */
const ODDITIES = {
  postgres: [
    `create schema sales;
    ${['sales.orders', '"Order Items"', '"a.b"', 'sales."x""y"'].map(keyed).join('')}
    create table parted (id int primary key) partition by hash (id);
    create table part partition of parted for values with (modulus 1, remainder 0);
    insert into parted values (1); create sequence ids; create temp table own (id int primary key);
    create materialized view totals as select 1; ${keyed('parent')} ${keyed('child')}
    alter table child inherit parent; ${keyed('added')} alter extension plpgsql add table added`,
    ['sales.orders', '"Order Items"', '"a.b"', 'sales."x""y"', 'parted', 'child'],
    ['added', 'parent'],
  ],
  mysql: [`${keyed('`Order Items`')} create sequence ids`, ['`Order Items`'], []],
  sqlite: [
    `${keyed('"Order Items"')} ${keyed('sqlites')} create virtual table words using fts5 (text);
    create table counted (id integer primary key autoincrement); insert into counted values (1);
    analyze`,
    ['"Order Items"', 'sqlites', 'counted'],
    ['words'],
  ],
} as const;

test.skipIf(!has('mysql'))(
  'a table with system versioning is taken only with triggers',
  async () => {
    const versioned = `${keyed('versioned')} alter table versioned add system versioning`;
    const { from, to } = await open('mysql', 'mysql', versioned);
    await expect(streams.start(from, to, 'all', CREATING)).rejects.toThrow('system versioning');
    await streams.start(from, to, 'all', { ...CREATING, capture: 'triggers' });
    expect(await to.rows('select * from versioned')).toEqual(['1']);
  },
);

describe.each(KINDS)("tables: 'all' in %s", (kind) => {
  test.skipIf(!has(kind))('takes every table, names the others, and adds new ones', async () => {
    const [statements, tables, skipped] = ODDITIES[kind];
    const common = `${keyed('orders')} create table log (line text); create view v as select 1;`;
    const { from, to } = await open(kind, kind, common + statements);
    const first = await streams.start(from, to, 'all', CREATING);
    for (const table of ['orders', ...tables]) {
      expect(await to.rows(`select * from ${table}`), table).toEqual(['1']);
    }
    const names = first.status().skipped.map(({ table }) => table);
    expect(names.sort()).toEqual(['log', ...skipped].sort());
    expect(streams.warnings).toHaveLength(names.length);
    expect(streams.warnings.join()).toMatch(/log is not replicated: .* has no primary key/);
    await first.close();
    await from.run(`${keyed('later')} drop table orders`);
    const second = await streams.start(from, to, 'all', CREATING);
    expect(await to.rows('select * from later')).toEqual(['1']);
    // The new table's row is also in the binary log.
    const recordsSynced = kind === 'mysql' ? 2 : 1;
    expect(second.status()).toMatchObject({ recordsSynced, skipped: first.status().skipped });
  });
});

describe("tables: 'all'", () => {
  test('is only cut over when every table is replicated or excepted', async () => {
    const { from, to } = await open('sqlite', 'sqlite', `${keyed('a')} ${keyed('secrets')}`);
    const sync = await streams.start(from, to, 'all', { ...CREATING, except: ['secrets'] });
    expect(await sync.cutOver({ dryRun: true })).toMatchObject({ rows: 1 });
    await from.run(keyed('later'));
    await expect(sync.cutOver()).rejects.toMatchObject({
      code: 'ERR_CUT_OVER',
      message: expect.stringContaining('not replicated: later.'),
    });
  });

  test.each([
    ['all', { except: ['secret'] }, 'a table of the source: log, secrets'],
    [['secrets'], { except: ['log'] }, "only with tables: 'all'"],
    ['all', { except: ['secrets'] }, 'no table to take; '],
    ['all', {}, 'table secrets does not exist: create table'],
    ['ALL', {}, "a list of tables, or 'all'"],
  ])('is refused as %j with %j', async (tables, options, message) => {
    const { from, to } = await open('sqlite', 'sqlite', `${keyed('secrets')} create table log (a)`);
    await expect(streams.start(from, to, tables, options)).rejects.toThrow(message);
  });
});

test.skipIf(!has('postgres'))("tables: 'all' skips what the role may not use", async () => {
  const tables = ['closed', 'readable', 'usable'].map(keyed).join('');
  const { from, to } = await open('postgres', 'sqlite', tables);
  const { database, name } = await from.addRole();
  await from.run(`grant select on readable, usable to ${name}; grant trigger on usable to ${name}`);
  const skippedWith = async (install: boolean) => {
    const options = { from: database, to: to.database, install, start: false, ...CREATING };
    const sync = await syncTables({ ...options, tables: 'all' });
    return sync.status().skipped.map(({ table }) => table);
  };
  expect(await skippedWith(true)).toEqual(['closed', 'readable']);
  // Another role creates the triggers then.
  expect(await skippedWith(false)).toEqual(['closed']);
});

test.skipIf(!has('postgres'))('createTables names two tables that clash', async () => {
  const { from, to } = await open('postgres', 'sqlite', keyed('"Item"') + keyed('item'));
  const starting = streams.start(from, to, 'all', CREATING);
  await expect(starting).rejects.toThrow('Item and item would have the same name');
});
