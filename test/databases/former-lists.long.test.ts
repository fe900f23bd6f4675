// In MariaDB, a deployment changes the list of tables of a stream that has no name.
import { describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const sides = useSides('former_lists', ['mariadb']);

describe.skipIf(lacks('mariadb'))('the stream of a former list of tables', () => {
  const prepare = async (formerOptions = {}) => {
    const { both, from, sync, table, to } = sides('mariadb', 'mariadb');
    const [kept, added] = [`${table}_kept`, `${table}_added`];
    await both(`create table ${kept} (id int primary key); create table ${added} like ${kept}`);
    const former = () => sync([kept], { capture: 'triggers', ...formerOptions });
    await (await former()).close();
    let aheadMs = 0;
    const clock = { ...systemClock, now: () => systemClock.now() + aheadMs };
    const warnings: string[] = [];
    const warn = (_: object, message: string) => warnings.push(message);
    const logger = { debug() {}, info() {}, warn, error: warn };
    const stream = await sync([kept, added], {
      capture: 'triggers',
      clock,
      logger,
      pollMs: 3_600_000,
    });
    await from.run(`insert into ${kept} values (1), (2)`);
    /** Returns the numbers of change records and of triggers for the table in both lists. */
    const after = async (seconds: number) => {
      await stream.caughtUp();
      await from.run(`update coxswain_reader set seen_at = now() - interval ${seconds} second`);
      aheadMs += 11_000;
      await stream.caughtUp();
      const [counts] = await from.rows(`select
        (select count(*) from coxswain_change where tab = '${kept}'),
        (select count(*) from information_schema.triggers
          where event_object_schema = database() and event_object_table = '${kept}')`);
      return counts;
    };
    return { from, to, kept, stream, former, after, warnings };
  };

  test('loses its triggers and records once it is idle, and copies when it is back', async () => {
    const { after, former, kept, stream, to, warnings } = await prepare();
    expect(warnings).toEqual([expect.stringContaining('has another list of tables')]);
    expect([await after(1), await after(60)]).toEqual([
      [2, 6],
      [0, 3],
    ]);
    await stream.close();
    await to.run(`delete from ${kept}`);
    await (await former()).caughtUp();
    expect(await to.rows(`select id from ${kept}`)).toHaveLength(2);
  });

  test('is left alone if it has a name', async () => {
    expect(await (await prepare({ name: 'on purpose' })).after(60)).toEqual([2, 6]);
  });

  test('loses its records while a transaction keeps its triggers from being dropped', async () => {
    const { after, from, kept, warnings } = await prepare();
    const reader = await from.pool.getConnection();
    await reader.query(`begin; select * from ${kept}`);
    const counts = await after(60).finally(() => reader.destroy());
    expect(counts).toEqual([0, 6]);
    expect(warnings.at(-1)).toContain('cannot be dropped yet');
  });
});
