// A table that fills replicated keys: whatever happens on the way, both are equal in the end.
import { CoxswainError } from 'coxswain';
import { fromPg, KvSink, syncTables, tableMap } from 'coxswain/databases';
import { changeSettings, KvClient, type KvProposer } from 'coxswain/kv';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { withFaults } from '../support/databases/faulty.ts';
import { type Keys, openKeys, readKeys, readRows } from '../support/databases/keys.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('a table that fills keys', () => {
  let pair: Pair;
  let keys: Keys;
  beforeAll(async () => {
    pair = await openPair();
    keys = await openKeys();
  });
  afterAll(async () => {
    await pair.close();
    await keys.close();
  });

  /** A table with the columns id and n. */
  const numbers = async (table: string) => {
    await pair.from.query(`create table ${table} (id int primary key, n int)`);
    const columns = { id: 'integer', n: 'integer' };
    const map = tableMap({ table, namespace: table, key: ['id'], columns });
    const same = async () => {
      const rows = await readRows(pair.from, table, 'id::text', "jsonb_build_object('n', n)");
      expect(readKeys(keys.machine, map)).toEqual(rows);
      return rows.length;
    };
    return { map, same };
  };

  test('waits while the keys are at their quota, and rejects no row for it', async () => {
    const { map, same } = await numbers('bounded');
    await pair.from.query('insert into bounded select g, g from generate_series(1, 50) g');
    await changeSettings(keys.proposer, { maxBytes: 1 });
    const to = new KvSink({ proposer: keys.proposer, tables: [map] });
    const sync = await pair.sync(['bounded'], { to });
    const waiting = { state: 'retrying', reason: expect.stringContaining('maxBytes') };
    await expect.poll(() => sync.status(), { timeout: 20_000 }).toMatchObject(waiting);
    await changeSettings(keys.proposer, { maxBytes: 0 });
    await sync.caughtUp();
    expect([await same(), await sync.rejected()]).toEqual([50, []]);
    await sync.close();
  });

  test('copies rows and follows each change, in transactions of at most 1000 keys', async () => {
    const { map, same } = await numbers('counted');
    await pair.from.query('insert into counted select g, g from generate_series(1, 2300) g');
    const stale = new KvClient<object>({ proposer: keys.proposer, namespace: 'counted' });
    await stale.set('-5', { n: 1 });
    const to = new KvSink({ proposer: keys.proposer, tables: [map] });
    expect(to.supports).toMatchObject({ transactionRows: 1000 });
    await expect(pair.sync(['counted'], { to })).rejects.toThrow('has not written');
    const sync = await pair.sync(['counted'], { to, deletes: 'sweep' });
    await sync.caughtUp();
    expect(await same()).toBe(2300);
    await pair.from.query(`
      update counted set n = n + 1 where id <= 1100;
      update counted set id = -id where id > 2290;
      delete from counted where id between 100 and 200`);
    await sync.caughtUp();
    expect(await same()).toBe(2199);
    const { revision } = keys.machine;
    await pair.from.query('update counted set n = n where id < 10');
    await sync.caughtUp();
    // Only the cursor: no version and no event for a key whose value is the same.
    expect(keys.machine.revision - revision).toBeLessThan(5);
    await pair.from.query('truncate counted; insert into counted values (7, 8), (9, 9)');
    await sync.caughtUp();
    expect(await same()).toBe(2);
  });

  test('writes values of every kind as JSON', async () => {
    const columns = {
      a: 'text',
      b: 'numeric',
      big: 'bigint',
      price: 'numeric',
      ratio: 'double precision',
      open: 'boolean',
      photo: 'bytea',
      at: 'timestamptz',
      data: 'jsonb',
      day: 'date',
      words: 'text[]',
      code: 'uuid',
      span: 'interval',
    };
    const declared = Object.entries(columns).map(([name, type]) => `${name} ${type}`);
    await pair.from.query(`create table kinds (${declared}, primary key (a, b))`);
    await pair.from.query(`insert into kinds values
      ('', 1.50, 9223372036854775807, 1234567890123456789012345678901234567890.000100, 0.1, true,
        '\\x00ff27', '2024-02-29 23:59:59.999999+00', '{"b": [1, null], "a": "é"}', '2024-02-29',
        '{a,NULL,"x,y"}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '1 mon 2 days'),
      ('a/b%', -2, null, 'NaN', '-infinity', null, null, 'infinity', 'null', null, null,
        null, null),
      ('日本/', 0, 1, 1.0, 1e300, false, '', '0044-03-15 00:00:00+00 BC', '5', '-infinity', '{}',
        null, null)`);
    const map = tableMap({ table: 'kinds', namespace: 'kinds', key: ['a', 'b'], columns });
    const to = new KvSink({ proposer: keys.proposer, tables: [map] });
    const sync = await pair.sync(['kinds'], { to });
    await sync.caughtUp();
    const found = new Map<string, unknown>();
    const client = new KvClient<object>({ proposer: keys.proposer, namespace: 'kinds' });
    for await (const { content, key } of client.list()) found.set(key, content);
    expect(Object.fromEntries(found)).toEqual({
      '/1.5': {
        big: '9223372036854775807',
        open: true,
        photo: 'AP8n',
        ratio: 0.1,
        price: '1234567890123456789012345678901234567890.000100',
        day: '2024-02-29',
        at: '2024-02-29 23:59:59.999999+00',
        data: { a: 'é', b: [1, null] },
        words: '{a,NULL,"x,y"}',
        code: 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11',
        span: '1 mon 2 days',
      },
      'a%2Fb%25/-2': {
        big: null,
        price: 'NaN',
        ratio: '-Infinity',
        open: null,
        photo: null,
        at: 'infinity',
        data: null,
        day: null,
        words: null,
        code: null,
        span: null,
      },
      '日本%2F/0': {
        big: '1',
        price: '1.0',
        ratio: 1e300,
        open: false,
        photo: '',
        data: 5,
        words: '{}',
        at: '0044-03-15 00:00:00+00 BC',
        day: '-infinity',
        code: null,
        span: null,
      },
    });
    // The same row, although its key is written in another way.
    await pair.from.query("update kinds set b = 1.5 where a = ''; delete from kinds where b = 0");
    await sync.caughtUp();
    expect(readKeys(keys.machine, map)).toHaveLength(2);
  });

  test('loses and repeats nothing when connections and answers are lost', async () => {
    const { map, same } = await numbers('shaky');
    const faults = { count: 0, rate: 0 };
    let [written, lost] = [0, 0];
    // Every fifth write takes effect, but nobody hears of it.
    const proposer: KvProposer = {
      read: (query, options) => keys.proposer.read(query, options),
      propose: async (command, options) => {
        const answer = await keys.proposer.propose(command, options);
        if (written++ % 5 > 0) return answer;
        lost++;
        throw new CoxswainError('ERR_TIMEOUT', 'the answer was lost', { outcome: 'unknown' });
      },
    };
    const run = () => {
      const from = withFaults(fromPg(pair.from), faults);
      const to = new KvSink({ proposer, tables: [map] });
      return syncTables({
        from,
        to,
        tables: ['shaky'],
        start: false,
        name: 'shaky',
        deletes: 'sweep',
      });
    };
    await pair.from.query('insert into shaky select g, 0 from generate_series(1, 300) g');
    const app = new KvClient<object>({ proposer: keys.proposer, namespace: 'shaky' });
    for (let round = 0; round < 6; round++) {
      faults.rate = 0;
      const sync = await run();
      faults.rate = 0.02;
      const leads = new AbortController();
      const running = sync.run({ signal: leads.signal, fencingToken: round });
      for (let n = 0; n < 10; n++) {
        await pair.from.query(`update shaky set n = n + 1 where id % 10 = ${n};
          delete from shaky where id = ${round * 10 + n}`);
        // Somebody edits the other end at the same time.
        await app.set(String(150 + n), { n: -1 });
      }
      // A crash in the middle of whatever it does.
      leads.abort();
      await running;
    }
    expect(faults.count + lost).toBeGreaterThan(0);
    faults.rate = 0;
    const to = new KvSink({ proposer: keys.proposer, tables: [map] });
    const last = await syncTables({
      from: fromPg(pair.from),
      to,
      tables: ['shaky'],
      name: 'shaky',
      deletes: 'sweep',
    });
    await last.copy();
    await last.caughtUp();
    expect(await same()).toBe(241);
    await last.close();
  });

  test('is written by one process at a time', async () => {
    const { map, same } = await numbers('claimed');
    const open = (takeOver = false) => {
      const to = new KvSink({ proposer: keys.proposer, tables: [map], takeOver });
      return pair.sync(['claimed'], { to, start: false });
    };
    const [older, newer] = [await open(), await open()];
    const leads = { older: new AbortController(), newer: new AbortController() };
    const running = older.run({ signal: leads.older.signal, fencingToken: 4 });
    await older.caughtUp();
    const successor = newer.run({ signal: leads.newer.signal, fencingToken: 5 });
    await newer.caughtUp();
    await pair.from.query('insert into claimed values (1, 1)');
    while (older.status().state !== 'stopped') await newer.caughtUp();
    expect(older.status().reason).toContain('was claimed with the token 5');
    leads.older.abort();
    leads.newer.abort();
    await Promise.all([running, successor]);
    const forced = await open(true);
    const last = new AbortController();
    const third = forced.run({ signal: last.signal, fencingToken: 1 });
    await forced.caughtUp();
    last.abort();
    await third;
    expect(await same()).toBe(1);
    await forced.uninstall();
    const notes = { type: 'list', namespace: '.tables', prefix: '', limit: 100 } as const;
    const left = keys.machine.query(notes).versions.map(({ content }) => String(content));
    expect(left.join()).not.toContain('claimed');
  });

  test('lists rows that cannot be keys, and writes the others', async () => {
    await pair.from.query(`create table mixed (id text primary key, data jsonb, note text);
      insert into mixed values ('good', '1', 'x'), ('long', '0', repeat('x', 1100000)),
        ('round', '12345678901234567890', null), (repeat('k', 1100), '0', null)`);
    const columns = { id: 'text', data: 'jsonb', note: 'text' };
    const map = tableMap({ table: 'mixed', namespace: 'mixed', key: ['id'], columns });
    const to = new KvSink({ proposer: keys.proposer, tables: [map] });
    const sync = await pair.sync(['mixed'], { to });
    await drained(sync);
    expect(readKeys(keys.machine, map)).toEqual(['good {"data":1,"note":"x"}']);
    expect(sync.status()).toMatchObject({ state: 'incomplete', errorCount: 0, rejected: 3 });
    const rejected = await sync.rejected();
    const messages = rejected.map(({ message }) => message.slice(0, 40)).sort();
    expect(messages).toEqual([
      'mixed: a key has at most 1024 bytes, whi',
      expect.stringMatching(/^mixed: the command takes \d+ bytes/),
      'mixed: the value of data is refused: Jav',
    ]);
    await pair.from.query(`update mixed set data = '2' where id = 'round';
      update mixed set note = null where id = 'long'; delete from mixed where id like 'kk%'`);
    await drained(sync);
    expect(sync.status().rejected).toBe(0);
    expect(await sync.rejected()).toEqual([]);
    expect(readKeys(keys.machine, map)).toHaveLength(3);
  });

  test('writes all keys again when the map has other columns', async () => {
    const { map } = await numbers('widened');
    await pair.from.query('insert into widened values (1, 2), (3, 4)');
    const start = async (tables: (typeof map)[]) => {
      const to = new KvSink({ proposer: keys.proposer, tables });
      const sync = await pair.sync(['widened'], { to });
      await sync.caughtUp();
      await sync.close();
    };
    await start([map]);
    const columns = { id: 'integer', n: 'text' };
    const other = tableMap({ table: 'widened', namespace: 'widened', key: ['id'], columns });
    await start([other]);
    expect(readKeys(keys.machine, other)).toEqual(['1 {"n":"2"}', '3 {"n":"4"}']);
  });

  test('is refused with a map that does not fit the table', async () => {
    await pair.from.query('create table odd (id numeric, at interval, n int, primary key (id))');
    const refusal = async (key: string[], columns: Record<string, string>, table = 'odd') => {
      const map = tableMap({ table, namespace: 'odd', key, columns });
      const to = new KvSink({ proposer: keys.proposer, tables: [map] });
      const error: unknown = await pair.sync(['odd'], { to }).catch((error: unknown) => error);
      expect(error).toMatchObject({ code: 'ERR_SCHEMA' });
      return String(error);
    };
    expect(await refusal(['n'], { n: 'int' })).toContain('the primary key is id, not n');
    expect(await refusal(['id'], { id: 'text' })).toContain('the key is numeric, not text');
    expect(await refusal(['id'], { id: 'numeric', x: 'int' })).toContain('has no column x');
    const misspelt = await refusal(['id'], { id: 'numeric', n: 'interger' });
    expect(misspelt).toContain('the column n is integer, not interger; write that, or text');
    expect(await refusal(['id'], { id: 'numeric' }, 'other')).toContain('it is missing');
    expect(() => new KvSink({ proposer: keys.proposer, tables: [] })).toThrow(
      'results of tableMap',
    );
  });
});
