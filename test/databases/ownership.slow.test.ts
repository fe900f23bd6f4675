// A stream never destroys rows that it has not written.
import { clearCutOver, KvSink, syncTables, tableMap } from 'coxswain/databases';
import { KvClient } from 'coxswain/kv';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openKeys, readKeys } from '../support/databases/keys.ts';
import { countInstalled, has, KINDS, type Place, usePlaces } from '../support/databases/places.ts';

const { open, streams } = usePlaces('ownership');

const table = (name: string, ...ids: number[]) =>
  [`create table ${name} (id int primary key)`]
    .concat(ids.map((id) => `insert into ${name} values (${id})`))
    .join(';');
const ids = (place: Place, name = 't') => place.rows(`select id from ${name}`);
const named = { name: 'shop' };
const quiet = { quietMs: 0 };
const FOREIGN = { code: 'ERR_SCHEMA', message: expect.stringContaining('has not written') };
const KEPT = { code: 'ERR_SCHEMA', message: expect.stringContaining("pass deletes: 'keep' again") };
const MOVED = { code: 'ERR_CUT_OVER', message: expect.stringContaining('clearCutOver') };
const STOPPED = { code: 'ERR_COMPACTED', message: expect.stringContaining("onLost: 'resync'") };

describe.each(KINDS.filter((kind) => has(kind)))('in %s', (kind) => {
  test.each([
    ['sweep', ['1']],
    ['keep', ['1', '9']],
  ])('a new stream refuses a table with rows until deletes is %s', async (deletes, expected) => {
    const [from, to] = [await open(kind, table('t', 1)), await open(kind, table('t', 9))];
    await expect(streams.start(from, to, ['t'])).rejects.toMatchObject(FOREIGN);
    expect([await countInstalled(from), await countInstalled(to)]).toEqual([0, 0]);
    await streams.start(from, to, ['t'], { deletes });
    expect(await ids(to)).toEqual(expected);
  });

  test.each([named, {}])('kept rows need deletes at each start, with %j', async (options) => {
    const from = await open(kind, `${table('t', 1)}; ${table('added')}`);
    const to = await open(kind, `${table('t', 9)}; ${table('added')}`);
    await (await streams.start(from, to, ['t'], { ...options, deletes: 'keep' })).close();
    for (const tables of [['t'], ['t', 'added']]) {
      await expect(streams.start(from, to, tables, options)).rejects.toMatchObject(KEPT);
    }
    expect(await ids(to)).toEqual(['1', '9']);
    await (await streams.start(from, to, ['t'], { ...options, deletes: 'sweep' })).close();
    const sync = await streams.start(from, to, ['t'], options);
    await sync.copy();
    await sync.caughtUp();
    expect(await ids(to)).toEqual(['1']);
  });

  test('the claim refuses rows that have come after the first check', async () => {
    const [from, to] = [await open(kind, table('t', 1)), await open(kind, table('t'))];
    const databases = { from: from.database, to: to.database };
    const logger = { debug() {}, info() {}, warn() {}, error() {} };
    await using sync = await syncTables({ ...databases, tables: ['t'], start: false, logger });
    await to.run('insert into t values (9)');
    void sync.run({ signal: new AbortController().signal });
    await expect.poll(() => sync.status().reason).toContain('has not written');
    expect(await ids(to)).toEqual(['9']);
  });

  test.each([named, {}])('an added table must be empty, with the options %j', async (options) => {
    const from = await open(kind, `${table('t', 1)}; ${table('added', 2)}`);
    const to = await open(kind, `${table('t')}; ${table('added', 9)}`);
    await (await streams.start(from, to, ['t'], options)).close();
    await expect(streams.start(from, to, ['t', 'added'], options)).rejects.toMatchObject(FOREIGN);
    await to.run('delete from added');
    await streams.start(from, to, ['t', 'added'], options);
    expect([await ids(to), await ids(to, 'added')]).toEqual([['1'], ['2']]);
  });

  test('with constants, only the rows with the same values count', async () => {
    const from = await open(kind, table('t', 1));
    const to = await open(
      kind,
      'create table t (shop int, id int, primary key (shop, id)); insert into t values (1, 9)',
    );
    const start = (shop: number) => streams.start(from, to, ['t'], { constants: { shop } });
    await expect(start(1)).rejects.toMatchObject(FOREIGN);
    await (await start(2)).cutOver(quiet);
    await start(3);
    await expect(start(2)).rejects.toMatchObject(MOVED);
    expect(await to.rows('select shop, id from t')).toEqual(['1|9', '2|1', '3|1']);
  });

  test('a cutover ends the stream until its record is cleared', async () => {
    const from = await open(kind, `${table('t', 1)}; ${table('other')}`);
    const to = await open(kind, `${table('t')}; ${table('other')}`);
    const sync = await streams.start(from, to, 'all', named);
    await sync.cutOver(quiet);
    await to.run('insert into t values (9)');
    await expect(sync.copy()).rejects.toMatchObject({ code: 'ERR_CLOSED' });
    await expect(streams.start(from, to, 'all', named)).rejects.toMatchObject(MOVED);

    // Another process can still remove the triggers.
    const databases = { from: from.database, to: to.database };
    await (await syncTables({ ...databases, ...named, tables: 'all', start: false })).uninstall();
    expect(await countInstalled(from)).toBe(0);
    for (const options of [named, { deletes: 'sweep' }, { deletes: 'keep', onLost: 'resync' }]) {
      await expect(streams.start(from, to, ['t'], options)).rejects.toMatchObject(MOVED);
    }
    expect(await ids(to)).toEqual(['1', '9']);

    expect(await clearCutOver(to.database, { tables: ['other'] })).toHaveLength(1);
    await expect(streams.start(from, to, ['t'], named)).rejects.toMatchObject(MOVED);
    expect(await clearCutOver(to.database)).toHaveLength(1);
    expect(await countInstalled(to)).toBe(0);
    await streams.start(from, to, ['t'], { deletes: 'sweep' });
    expect(await ids(to)).toEqual(['1']);
  });

  test('tenants move into one table, one after another', async () => {
    const [from, to] = [await open(kind, table('t', 1, 2)), await open(kind, table('t'))];
    const start = (id: number) =>
      streams.start(from, to, [{ from: 't', where: { id } }], { ...named, deletes: 'keep' });
    for (const id of [1, 2]) {
      const sync = await start(id);
      await sync.cutOver(quiet);
      await sync.uninstall();
    }
    await expect(start(1)).rejects.toMatchObject(MOVED);
    expect(await ids(to)).toEqual(['1', '2']);
  });

  test('a dry run passes while the source is written, and ends nothing', async () => {
    const [from, to] = [await open(kind, table('t', 1)), await open(kind, table('t'))];
    const sync = await streams.start(from, to, ['t']);
    let written: Promise<void> | undefined;
    const onProgress = () => {
      written ??= from.run('insert into t values (2)');
    };
    await sync.cutOver({ dryRun: true, onProgress });
    await written;
    await sync.close();
    await streams.start(from, to, ['t']);
    expect(await ids(to)).toEqual(['1', '2']);
  });

  test('another source stops the stream, gets no triggers, and is copied on demand', async () => {
    const [from, to] = [await open(kind, table('t', 1)), await open(kind, table('t'))];
    await (await streams.start(from, to, ['t'], named)).close();
    const staging = await open(kind, table('t', 7));
    await expect(streams.start(staging, to, ['t'], named)).rejects.toMatchObject(STOPPED);
    expect(await countInstalled(staging)).toBe(0);
    await (await streams.start(from, to, ['t'], named)).close();
    expect(await ids(to)).toEqual(['1']);
    await streams.start(staging, to, ['t'], { ...named, onLost: 'resync' });
    expect(await ids(to)).toEqual(['7']);
  });
});

test.skipIf(!has('mysql'))('MariaDB is noticed to have lost only its last batch', async () => {
  const [from, to] = [await open('mysql', table('t', 1)), await open('mysql', table('t'))];
  const start = () => streams.start(from, to, ['t'], { capture: 'triggers' });
  const sync = await start();
  await from.run('insert into t values (2)');
  await sync.caughtUp();
  await sync.close();
  await from.run('delete from t where id = 2; delete from coxswain_change');
  await from.run('update coxswain_reader set done = 0');
  await expect(start()).rejects.toMatchObject(STOPPED);
  expect(await ids(to)).toEqual(['1', '2']);
});

/** A sink of the host's own that stores only what the contract asks for. */
function createSink(rows: Readonly<Record<string, Set<string>>>) {
  const blank = { fencingToken: 1, cursor: undefined, progress: undefined, rejected: 0 };
  let position = blank;
  const database = {
    prepare: async ({ tables }) => tables.map(({ name }) => name),
    open: async () => position,
    apply: async ({ changes, progress, to }) => {
      for (const { key, table, type } of changes) {
        rows[table][type === 'put' ? 'add' : 'delete'](key.id);
      }
      position = { ...position, cursor: to, progress };
      return 0;
    },
    readKeys: async ({ after, table }) => (after ? [] : [...rows[table]].map((id) => ({ id }))),
    findDifferent: async (changes) =>
      changes.filter(({ key, table, type }) => rows[table].has(key.id) !== (type === 'put')),
    readRejected: async () => [],
    forget: async () => {
      const { cursor } = position;
      position = blank;
      return cursor;
    },
  };
  return {
    database,
    add: async (table: string, id: string) => void rows[table].add(id),
    ids: (table: string) => [...rows[table]].sort(),
  };
}

async function createKvSink(names: readonly string[]) {
  const { close, machine, proposer } = await openKeys();
  onTestFinished(close);
  const tables = names.map((table) =>
    tableMap({ table, namespace: table, key: ['id'], columns: { id: 'integer' } }),
  );
  return {
    database: new KvSink({ proposer, tables }),
    add: (namespace: string, id: string) => new KvClient({ proposer, namespace }).set(id, {}),
    ids: (table: string) =>
      readKeys(machine, tables[names.indexOf(table)]).map((line) => line.split(' ')[0]),
  };
}

describe.skipIf(!has('postgres')).each([
  ['a sink of your own', () => createSink({ t: new Set(), added: new Set() })],
  ['a KvSink', () => createKvSink(['t', 'added'])],
])('%s', (_, create) => {
  const openBoth = async () =>
    [await open('postgres', `${table('t', 1)}; ${table('added', 2)}`), await create()] as const;

  test('is refused with rows, also in a table that is added later', async () => {
    const [from, to] = await openBoth();
    await to.add('added', '9');
    const start = (more = {}) => streams.start(from, to, ['t', 'added'], { ...named, ...more });
    await expect(start()).rejects.toMatchObject(FOREIGN);
    await (await streams.start(from, to, ['t'], named)).close();
    await expect(start()).rejects.toMatchObject(FOREIGN);
    expect(to.ids('added')).toEqual(['9']);
    await (await start({ deletes: 'sweep' })).close();
    await start();
    expect([to.ids('t'), to.ids('added')]).toEqual([['1'], ['2']]);
  });

  test('needs deletes at each start after one that has kept rows', async () => {
    const [from, to] = await openBoth();
    await to.add('t', '9');
    const start = (deletes?: string) => streams.start(from, to, ['t'], { deletes });
    await (await start('keep')).close();
    await expect(start()).rejects.toMatchObject(KEPT);
    expect(to.ids('t')).toEqual(['1', '9']);
    await (await start('sweep')).close();
    const sync = await start();
    await sync.copy();
    await sync.caughtUp();
    expect(to.ids('t')).toEqual(['1']);
  });

  test('keeps the record of a cutover until that is cleared', async () => {
    const [from, to] = await openBoth();
    const start = () => streams.start(from, to, ['t'], { ...named, deletes: 'sweep' });
    const sync = await start();
    expect(await sync.cutOver(quiet)).toMatchObject({ rows: 1 });
    await to.add('t', '9');
    await expect(start()).rejects.toMatchObject(MOVED);
    await sync.uninstall();
    await expect(start()).rejects.toMatchObject(MOVED);
    expect([await countInstalled(from), to.ids('t')]).toEqual([0, ['1', '9']]);
    await expect(clearCutOver(to.database)).rejects.toThrow('name');
    expect(await clearCutOver(to.database, named)).toEqual(['t']);
    await (await start()).close();
    expect([await clearCutOver(to.database, named), to.ids('t')]).toEqual([[], ['1']]);
  });

  test('continues a stream that an earlier release has begun', async () => {
    const [from, to] = await openBoth();
    await (await streams.start(from, to, ['t'], named)).close();
    const { signal } = new AbortController();
    const { cursor } = await to.database.open(named.name, undefined, signal);
    await to.database.apply({ from: cursor, to: cursor, progress: '[]', changes: [] }, signal);
    await from.run('insert into t values (3)');
    await streams.start(from, to, ['t'], named);
    expect(to.ids('t')).toEqual(['1', '3']);
  });
});
