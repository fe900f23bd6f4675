// The tables of a target as 0.2 left them, with the registry entry of the stream 'Büro'. That
// stream replicated `orders` with `where: { v: 'a' }` and `writeAs: 'replica'`.
import { readFileSync } from 'node:fs';
import { fromSqlite, syncTables } from 'coxswain/databases';
import { describe, expect, test } from 'vitest';
import { sqliteDrivers } from '../support/databases/sqlite.ts';

const stored = JSON.parse(readFileSync(new URL('register-0.2.json', import.meta.url), 'utf8'));

describe.each(sqliteDrivers)('a registry from 0.2, with $name', ({ open }) => {
  function restore() {
    const [source, target] = [open(':memory:'), open(':memory:')];
    source.exec(stored.statements[0]);
    target.exec(stored.statements.join(';'));
    const insert = target.prepare('insert into coxswain_cursor values (?, ?, ?, ?)');
    for (const row of stored.cursors) insert.run(...Object.values(row));
    const tables = [{ from: 'orders', where: { v: 'a' } }];
    return { target, options: { from: fromSqlite(source), to: fromSqlite(target), tables } };
  }

  test('reveals its stream to a second source of the same table', async () => {
    const { options } = restore();
    await expect(syncTables(options)).rejects.toThrow('has another source, by the stream Büro');
  });

  test('keeps its mode, and is written again byte for byte, with the fields of 0.8', async () => {
    const { options, target } = restore();
    await (await syncTables({ ...options, name: 'Büro', onLost: 'resync' })).close();
    // Each database in memory has a random address.
    const entriesOf = (rows) =>
      rows
        .filter(({ stream }) => stream !== 'Büro')
        .map((row) => ({ ...row, progress: row.progress.replace(/memory \w+/, 'memory') }));
    const rows = target.prepare('select * from coxswain_cursor').all();
    const [before] = entriesOf(stored.cursors);
    const trigger = target.prepare("select name from sqlite_master where type = 'trigger'").get();
    const marks = JSON.stringify([trigger.name]);
    const progress = before.progress.replace(/}]}$/, `,"marks":${marks}}],"claims":1}`);
    expect(entriesOf(rows)).toEqual([{ ...before, progress }]);
  });
});

describe.each(sqliteDrivers)('a registry from 0.5, with $name', ({ open }) => {
  test('admits a second source only with other constants', async () => {
    const file = new URL('register-0.5.json', import.meta.url);
    const { cursors, statements } = JSON.parse(readFileSync(file, 'utf8'));
    const [source, target] = [open(':memory:'), open(':memory:')];
    source.exec('create table orders (id int primary key)');
    target.exec(statements.join(';'));
    const insert = target.prepare('insert into coxswain_cursor values (?, ?, ?, ?)');
    for (const row of cursors) insert.run(...Object.values(row));
    const options = { from: fromSqlite(source), to: fromSqlite(target), tables: ['orders'] };
    const start = (shop: string) => syncTables({ ...options, constants: { shop, region: 7 } });
    await expect(start('Köln')).rejects.toThrow('has another source, by the stream north');
    await (await start('Bonn')).close();
  });
});
