// The options of `verify`, and what it does when it cannot compare.
import { KvSink, tableMap } from 'coxswain/databases';
import { KvClient } from 'coxswain/kv';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openKeys } from '../support/databases/keys.ts';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';

const open = useSides('verify_options', ['postgres']);

async function filled(rows: number, options = {}) {
  const sides = open('postgres', 'postgres');
  const { both, from, table } = sides;
  await both(`create table ${table} (id int primary key, v text)`);
  await from.run(`insert into ${table} values ${numberedRows(1, rows)}`);
  const replication = await sides.sync([table], options);
  await replication.caughtUp();
  return { ...sides, sync: replication };
}

describe.skipIf(lacks('postgres'))('verify', () => {
  test('names at most maxRows, repairs all, and shows its progress', async () => {
    const { sync, table, to } = await filled(30);
    await to.run(`delete from ${table} where id > 10`);
    const progress = [];
    const onProgress = (each) => progress.push(each);
    const report = await sync.verify({ maxRows: 5, repair: true, onProgress });
    expect(report).toMatchObject({ missing: { length: 5 }, isTruncated: true, repaired: 20 });
    expect(progress.at(-1)).toEqual({ table, tables: 1, tablesDone: 1, rows: 30, differences: 20 });
    expect(await sync.verify()).toMatchObject({ equal: true, isTruncated: false });
  });

  test("leaves the target's own rows alone with deletes: 'keep'", async () => {
    const { sync, table, to } = await filled(3, { deletes: 'keep' });
    await to.run(`insert into ${table} values (9, 'own'); delete from ${table} where id = 2`);
    const report = await sync.verify({ repair: true });
    expect(report).toMatchObject({ missing: [{ table, key: { id: '2' } }], extra: [] });
    expect((await to.rows(`select id from ${table} order by id`)).flat()).toEqual([1, 2, 3, 9]);
  });

  test('does not count a row that the target refuses as repaired', async () => {
    const { from, sync, table, to } = await filled(3);
    await to.run(`alter table ${table} add check (v <> 'bad')`);
    await from.run(`update ${table} set v = 'bad' where id = 1`);
    const report = await sync.verify({ repair: true });
    expect(report).toMatchObject({ equal: false, rejected: 1, repaired: 0 });
    expect(report.mismatch).toEqual([{ table, key: { id: '1' } }]);
  });

  test('repairs nothing once another process has the stream', async () => {
    const { sync, table, to } = await filled(3);
    await to.run(`delete from ${table}; update coxswain.cursor set fence = fence + 1`);
    await expect(sync.verify({ repair: true })).rejects.toMatchObject({ code: 'ERR_FENCED' });
    expect(await to.rows(`select from ${table}`)).toEqual([]);
  });

  test('rejects for a table that must be corrected, a wrong option, and after close', async () => {
    const { from, sync, table } = await filled(1);
    await expect(sync.verify({ tables: ['other'] })).rejects.toThrow(`one of ${table}`);
    await expect(sync.verify({ fix: true })).rejects.toThrow("no option 'fix'");
    await expect(sync.verify([table])).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
    const onProgress = () => Promise.reject(new Error('a mistake of the host'));
    await expect(sync.verify({ onProgress })).rejects.toThrow('a mistake of the host');
    await sync.pause();
    await expect(sync.verify({ timeoutMs: 1 })).rejects.toThrow('the stream is paused');
    sync.resume();
    await from.run(`alter table ${table} add column more int`);
    await expect(sync.verify()).rejects.toThrow('add column "more"');
    const waiting = sync.verify().catch((error) => error.code);
    await sync.close();
    expect(await waiting).toBe('ERR_CLOSED');
  });

  test('compares a table with the keys that it fills', async () => {
    const { from, sync: start, table } = open('postgres', 'postgres');
    const keys = await openKeys();
    onTestFinished(() => keys.close());
    await from.run(`create table ${table} (id int primary key, v text);
      insert into ${table} values ${numberedRows(1, 3)}`);
    const columns = { id: 'integer', v: 'text' };
    const tables = [tableMap({ table, namespace: 'n', key: ['id'], columns })];
    const sync = await start([table], { to: new KvSink({ proposer: keys.proposer, tables }) });
    expect(await sync.verify()).toMatchObject({ equal: true, rows: 3 });
    const client = new KvClient({ proposer: keys.proposer, namespace: 'n' });
    await Promise.all([client.delete('1'), client.set('2', { v: 'x' }), client.set('7', {})]);
    const { extra, mismatch, missing, repaired } = await sync.verify({ repair: true });
    const ids = [missing, mismatch, extra].map((rows) => rows.map(({ key }) => key.id));
    expect([ids, repaired]).toEqual([[['1'], ['2'], ['7']], 3]);
  });
});
