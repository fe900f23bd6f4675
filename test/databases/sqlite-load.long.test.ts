// Another process writes to a file of SQLite without a pause, and the copy ends up equal.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { fromSqlite, syncTables } from 'coxswain/databases';
import { describe, expect, test } from 'vitest';
import { createFolder, sqliteDrivers } from '../support/databases/sqlite.ts';

const WRITER = `
  const driver = require(process.env.DRIVER);
  const Database = driver.DatabaseSync ?? driver;
  const database = new Database(process.env.FILE);
  database.exec('pragma busy_timeout = 60000; pragma synchronous = off');
  const any = () => Math.floor(Math.random() * 50);
  for (let at = 0; at < 3000; at++) {
    database.exec('begin immediate');
    for (let changes = 0; changes < 1 + (at % 4); changes++) {
      const [id, value] = [any(), any()];
      const kind = Math.random();
      const update = 'update or replace busy set';
      const statement =
        kind < 0.4 ? \`insert or replace into busy values (\${id}, \${value}, \${at})\` :
        kind < 0.7 ? \`\${update} u = \${value} where id = \${id}\` :
        kind < 0.8 ? \`\${update} id = \${value} where id = \${id}\` :
        \`delete from busy where id = \${id}\`;
      database.exec(statement);
    }
    database.exec(Math.random() < 0.1 ? 'rollback' : 'commit');
  }`;

describe.each(sqliteDrivers)('with $name', ({ name, open }) => {
  test.each(['delete', 'wal'])(
    'no change is lost while another process writes, with journal_mode %s',
    async (mode) => {
      const folder = createFolder();
      const [from, to] = [open(folder.path('from.db')), open(folder.path('to.db'))];
      from.exec(`pragma journal_mode = ${mode}`);
      from.exec('create table busy (id integer primary key, u int unique, v int)');
      to.exec('create table busy (id integer primary key, u int, v int)');
      const sync = await syncTables({
        from: fromSqlite(from),
        to: fromSqlite(to),
        tables: ['busy'],
        name: 'busy',
        pollMs: 1,
      });
      const cwd = fileURLToPath(new URL('.', import.meta.url));
      const env = { ...process.env, DRIVER: name, FILE: folder.path('from.db') };
      const writer = spawn(process.execPath, ['-e', WRITER], { cwd, env, stdio: 'inherit' });
      const [code] = await once(writer, 'exit');
      expect(code).toBe(0);
      await sync.caughtUp();
      const rows = (database: typeof from) =>
        database.prepare('select * from busy order by id').all();
      expect(rows(to)).toEqual(rows(from));
      expect(sync.status().recordsSynced).toBeGreaterThan(100);
      await sync.close();
      from.close();
      to.close();
      folder.remove();
    },
  );
});
