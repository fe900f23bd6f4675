// Replicated keys that fill a table: whatever happens on the way, both are equal in the end.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createMemoryCluster } from 'coxswain';
import { fromPg, KvSink, KvSource, syncTables, type TableMap, tableMap } from 'coxswain/databases';
import { FileVersionStore } from 'coxswain/file';
import { changeSettings, KvClient, KvMachine } from 'coxswain/kv';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { withFaults } from '../support/databases/faulty.ts';
import { type Keys, openKeys, readKeys, readRows } from '../support/databases/keys.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

const VALUE = "jsonb_build_object('n', n)";

describe.skipIf(server === undefined)('keys that fill a table', () => {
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
  const numbers = async (table: string, from: Keys = keys) => {
    await pair.to.query(`create table ${table} (id int primary key, n int)`);
    const columns = { id: 'integer', n: 'integer' };
    const map = tableMap({ table, namespace: table, key: ['id'], columns });
    const client = new KvClient<unknown>({ proposer: from.proposer, namespace: table });
    return { map, client, same: () => same(from.machine, map) };
  };
  const same = async (machine: KvMachine, map: TableMap) => {
    const rows = await readRows(pair.to, map.table, 'id::text', VALUE);
    expect(rows).toEqual(readKeys(machine, map));
    return rows.length;
  };
  const start = (map: TableMap, { machine, proposer }: Keys = keys) => {
    const from = new KvSource({ proposer, machine, tables: [map] });
    return pair.sync([map.table], { from, deletes: 'sweep' });
  };

  test('puts whole values into one column, and copies again when the map gets one', async () => {
    await pair.to.query('create table whole (key text primary key, v jsonb)');
    const client = new KvClient<unknown>({ proposer: keys.proposer, namespace: 'whole' });
    const values = { a: 5, b: 'five', c: null, d: [1], e: { v: true } };
    for (const [key, value] of Object.entries(values)) await client.set(key, value);
    const options = { table: 'whole', namespace: 'whole', key: ['key'] };
    const columns = { key: 'text', v: 'jsonb' };
    const read = async (map: TableMap) => {
      const sync = await start(map);
      await drained(sync);
      await sync.close();
      return (await pair.to.query('select v::text from whole order by key')).rows.map(({ v }) => v);
    };
    expect(await read(tableMap({ ...options, columns }))).toEqual(['true']);
    const whole = await read(tableMap({ ...options, columns, value: 'v' }));
    expect(whole).toEqual(['5', '"five"', 'null', '[1]', '{"v": true}']);
  });

  test('copies keys and follows each change, without keys of other namespaces', async () => {
    const { client, map, same } = await numbers('tracked');
    const other = new KvClient<unknown>({ proposer: keys.proposer, namespace: 'tracked2' });
    for (let id = 0; id < 120; id++) await client.set(String(id), { n: id });
    await client.delete('7');
    await pair.to.query('insert into tracked values (1, -1), (-500, 0)');
    const sync = await start(map);
    await sync.caughtUp();
    expect(await same()).toBe(119);
    const lease = await client.grant(60_000);
    await client.set('500', { n: 1 }, { lease });
    await client.set('3', { n: null });
    await client.delete('4');
    await other.set('5', { n: 0 });
    await sync.caughtUp();
    expect(await same()).toBe(119);
    await client.revoke(lease);
    await sync.caughtUp();
    expect(await same()).toBe(118);
    await sync.close();
    // Only what has changed meanwhile comes after a restart.
    await client.set('6', { n: 60 });
    const again = await start(map);
    await again.caughtUp();
    expect(await same()).toBe(118);
    expect(again.status().recordsSynced).toBe(1);
  });

  test('goes on from a place at which no key had ever been written', async () => {
    const own = await openKeys();
    const { client, map, same } = await numbers('unwritten', own);
    const { machine, proposer } = own;
    const from = () => new KvSource({ proposer, machine, tables: [map] });
    const first = await pair.sync(['unwritten'], { from: from() });
    await first.caughtUp();
    await first.close();
    await client.set('1', { n: 1 });
    const second = await pair.sync(['unwritten'], { from: from(), onLost: 'stop' });
    await second.caughtUp();
    expect(await same()).toBe(1);
    await second.close();
    await own.close();
  });

  test('copies everything again when the history was compacted', async () => {
    const own = await openKeys({ keepRevisions: 1000 });
    const { client, map, same } = await numbers('shortened', own);
    for (let id = 0; id < 20; id++) await client.set(String(id), { n: id });
    const first = await start(map, own);
    await first.caughtUp();
    await first.close();
    // The deletion is no longer in the history when the replication goes on.
    await client.delete('3');
    await client.set('4', { n: 40 });
    await changeSettings(own.proposer, { keepRevisions: 1, keepVersions: 1 });
    for (let n = 0; n < 10; n++) await client.set('5', { n });
    expect(own.machine.siteLog.floor).toBeGreaterThan(22);
    const { machine, proposer } = own;
    const from = new KvSource({ proposer, machine, tables: [map] });
    const strict = pair.sync(['shortened'], { from, onLost: 'stop' });
    await expect(strict).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
    const second = await start(map, own);
    await second.caughtUp();
    expect(await same()).toBe(19);
    await own.close();
  });

  test('notices that a store was put back to a backup, even if it has grown since', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'coxswain-keys-'));
    const [data, backup] = [join(folder, 'data'), join(folder, 'backup')];
    await pair.to.query('create table restored (id int primary key, n int)');
    const columns = { id: 'integer', n: 'integer' };
    const map = tableMap({ table: 'restored', namespace: 'restored', key: ['id'], columns });
    /** Writes `n` to these keys, one after the other, and waits until the table has them. */
    const run = async (ids: readonly number[], n: number) => {
      const store = await FileVersionStore.open(data);
      const client = new KvClient<unknown>({ proposer: store, namespace: 'restored' });
      for (const id of ids) await client.set(String(id), { n });
      const from = new KvSource({ proposer: store, machine: store.machine, tables: [map] });
      const sync = await pair.sync(['restored'], { from, onLost: 'resync' });
      await sync.caughtUp();
      const count = await same(store.machine, map);
      await sync.close();
      await store.close();
      return count;
    };
    expect(await run([1, 2, 3], 0)).toBe(3);
    cpSync(data, backup, { recursive: true });
    for (const later of [[], [7, 7, 7, 7, 7, 7]]) {
      expect(await run([1, 4, 5], 1)).toBe(5);
      rmSync(data, { recursive: true });
      cpSync(backup, data, { recursive: true });
      // The keys 4 and 5 are gone, and 1 has its former value.
      expect(await run(later, 2)).toBe(later.length === 0 ? 3 : 4);
      rmSync(data, { recursive: true });
      cpSync(backup, data, { recursive: true });
    }
    rmSync(folder, { recursive: true });
  });

  test('lists keys that do not map to rows, and writes the others', async () => {
    const { client, map, same } = await numbers('typos');
    await client.set('1', { n: 1 });
    await client.set('2', { n: 2 });
    const sync = await start(map);
    await drained(sync);
    await client.set('01', { n: 5 });
    await client.set('2', 5);
    await client.set('3', { n: 'three' });
    await client.set('4', { n: 4 });
    await drained(sync);
    expect(await readRows(pair.to, 'typos', 'id::text', VALUE)).toEqual([
      '1 {"n":1}',
      '2 {"n":2}',
      '4 {"n":4}',
    ]);
    expect(sync.status()).toMatchObject({ state: 'incomplete', errorCount: 0, rejected: 3 });
    const expected = ['no row has the key: "01"', 'not a JSON object', 'invalid input syntax'];
    const messages = (await sync.rejected()).map(({ message }) => message);
    expect(messages).toEqual(expected.map((text) => expect.stringContaining(text)));
    await sync.close();
    // A new process finds them again.
    const again = await start(map);
    await drained(again);
    expect(await again.rejected()).toHaveLength(3);
    await client.delete('01');
    await client.set('2', { n: 20 });
    await client.delete('3');
    await drained(again);
    expect(again.status().rejected).toBe(0);
    expect(await same()).toBe(3);
  });

  test('brings values of every kind back to another database as they were', async () => {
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
      small: 'real',
      count: 'smallint',
    };
    const declared = Object.entries(columns).map(([name, type]) => `${name} ${type}`);
    await pair.both(`create table round (${declared}, primary key (a, b))`);
    await pair.from.query(`insert into round values
      ('', 1.50, 9223372036854775807, 1234567890123456789012345678901234567890.000100, 0.1, true,
        '\\x00ff27', '2024-02-29 23:59:59.999999+00', '{"b": [1, null], "a": "é"}', '2024-02-29',
        '{a,NULL,"x,y"}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '1 mon 2 days', 0.1, -7),
      ('a/b%', -2, null, 'NaN', '-infinity', null, null, 'infinity', 'null', null, null,
        null, null, null, null),
      ('日本/', 0, 1, 1.0, 1e300, false, '', '0044-03-15 00:00:00+00 BC', '"5"', '-infinity',
        '{}', null, null, '1e-45', null)`);
    const map = tableMap({ table: 'round', namespace: 'round', key: ['a', 'b'], columns });
    const there = await pair.sync(['round'], {
      to: new KvSink({ proposer: keys.proposer, tables: [map] }),
    });
    const back = await start(map);
    await there.caughtUp();
    await back.caughtUp();
    const trimmed = "select trim_scale(b), to_jsonb(r) - 'b' from round r order by a";
    expect(await pair.same(trimmed)).toHaveLength(3);
    await pair.from.query("delete from round where a = ''; update round set b = b + 1");
    await there.caughtUp();
    await back.caughtUp();
    expect(await pair.same(trimmed)).toHaveLength(2);
  });

  test('moves with the leader, while connections break and both ends are edited', async () => {
    await pair.to.query('create table moving (id int primary key, n int)');
    const columns = { id: 'integer', n: 'integer' };
    const map = tableMap({ table: 'moving', namespace: 'moving', key: ['id'], columns });
    const machines = new Map<string, KvMachine>();
    for (const id of ['a', 'b', 'c']) machines.set(id, await KvMachine.create());
    const unused = [...machines.values()];
    const machineOf = new Map<string, KvMachine>();
    const cluster = await createMemoryCluster({
      size: 3,
      // On a busy machine, an unplanned election would leave `copy` waiting on a follower.
      electionTimeoutMs: [3000, 3500],
      stateMachine: (id) => {
        const machine = unused.pop();
        if (machine === undefined) throw new Error('three members');
        machineOf.set(id, machine);
        return machine;
      },
    });
    const faults = { count: 0, rate: 0 };
    const syncs = await Promise.all(
      cluster.nodes.map(async (node) => {
        const machine = machineOf.get(node.id);
        if (machine === undefined) throw new Error('it has a machine');
        const from = new KvSource({ proposer: node, machine, tables: [map] });
        const to = withFaults(fromPg(pair.to), faults);
        const sync = await syncTables({
          from,
          to,
          tables: ['moving'],
          start: false,
          deletes: 'sweep',
        });
        node.whileLeader((leadership) => sync.run(leadership)).catch(() => undefined);
        return sync;
      }),
    );
    for (let round = 0; round < 3; round++) {
      faults.rate = 0.03;
      const leader = await cluster.leader();
      const client = new KvClient<unknown>({ proposer: leader, namespace: 'moving' });
      for (let id = 0; id < 40; id++) await client.set(String(id), { n: round * id });
      await client.delete(String(round));
      await pair.to.query(`insert into moving values (${1000 + round}, 0) on conflict do nothing;
        update moving set n = -1 where id = 20 + ${round}`);
      await leader.transferLeadership();
      const successor = await cluster.leader();
      faults.rate = 0;
      const sync = syncs[cluster.nodes.indexOf(successor)];
      await sync?.copy();
      await sync?.caughtUp({ timeoutMs: 30_000 });
      const machine = machineOf.get(successor.id);
      if (machine !== undefined) expect(await same(machine, map)).toBe(39);
    }
    await Promise.all(syncs.map((sync) => sync.close()));
    await cluster.close();
  });

  test('options that are not accepted are named', () => {
    const { machine, proposer } = keys;
    const open = (options: object) => () =>
      new KvSource({ proposer, machine, ...options } as never);
    expect(open({ tables: [{}] })).toThrow('results of tableMap');
    expect(open({ machine: undefined })).toThrow('new KvSource: machine');
    expect(open({ table: 1 })).toThrow("no option 'table'");
  });
});
