// Creating and dropping triggers in MariaDB or MySQL does not abort the application's transactions.
import { describe, expect, test } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const open = useSides('mysql_locks', ['mariadb']);

/** The installer either waits in the queue for the table, or pauses before its next try. */
const HAS_MET_TRANSACTION = `select 1 from information_schema.processlist where db = database()
  and (state like 'Waiting for table metadata lock' or info like 'do sleep%')`;

describe.skipIf(lacks('mariadb'))('a transaction that has read a table', () => {
  test.each(['created', 'dropped'])('can write it while its triggers are %s', async (moment) => {
    const { both, from, sync: start, table, to } = open('mariadb', 'mariadb');
    await both(`create table ${table} (id int primary key)`);
    const earlier =
      moment === 'dropped' ? await start([table], { capture: 'triggers' }) : undefined;
    const application = await from.pool.getConnection();
    await application.query(`begin; select * from ${table}`);
    const installing =
      earlier === undefined ? start([table], { capture: 'triggers' }) : earlier.uninstall();
    const patiently = { timeout: 30_000, interval: 5 };
    await expect.poll(() => from.rows(HAS_MET_TRANSACTION), patiently).not.toEqual([]);
    const error = await application.query(`insert into ${table} values (1)`).then(
      () => undefined,
      (each) => each.code,
    );
    await application.query('commit');
    application.release();
    const sync = await installing;
    expect(error).toBeUndefined();
    await sync?.caughtUp();
    expect(await to.rows(`select id from ${table}`)).toEqual(sync === undefined ? [] : [[1]]);
    await sync?.uninstall();
    expect(await from.rows('show triggers')).toEqual([]);
  });
});
