// A setup that cannot work is refused for a new stream. A stream that has a cursor continues.
import { syncTables } from 'coxswain/databases';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createStreams, has, KINDS, openPlace, type Place } from '../support/databases/places.ts';

const patiently = { timeout: 40_000, interval: 10 };

describe.each(KINDS.filter((kind) => has(kind)))('a restart between two %s databases', (kind) => {
  let from: Place;
  let to: Place;
  let count = 0;
  const streams = createStreams();
  beforeAll(async () => {
    [from, to] = await Promise.all([openPlace(kind, 'broken_a'), openPlace(kind, 'broken_b')]);
  });
  afterEach(() => streams.end());
  afterAll(() => Promise.all([from.close(), to.close()]));

  async function twoTables() {
    const tables = [`bad${++count}`, `good${count}`];
    for (const table of tables) {
      for (const side of [from, to]) await side.run(`create table ${table} (id int primary key)`);
      await from.run(`insert into ${table} values (1), (2)`);
    }
    const warnings: string[] = [];
    const warn = (_: object, message: string) => void warnings.push(message);
    const logger = { debug() {}, info() {}, warn, error: warn };
    const restart = async (options = {}) => {
      const databases = { from: from.database, to: to.database };
      const sync = await syncTables({ ...databases, tables, pollMs: 5, logger, ...options });
      onTestFinished(() => sync.close());
      return sync;
    };
    const ids = (table: string) => to.rows(`select id from ${table}`);
    return { tables, bad: String(tables[0]), good: String(tables[1]), ids, restart, warnings };
  }

  test.each(['source', 'target'])('suspends a table that is gone from the %s', async (name) => {
    const { bad, good, ids, restart, tables, warnings } = await twoTables();
    const side = name === 'source' ? from : to;
    await (await streams.start(from, to, tables)).close();
    await from.run(`delete from ${bad} where id = 1; delete from ${good} where id = 1`);
    await side.run(`alter table ${bad} rename to away`);
    const sync = await restart();
    expect(sync.status().suspended).toEqual([{ table: bad, reason: expect.any(String) }]);
    expect(warnings).toContainEqual(expect.stringContaining(`${bad} is suspended`));
    await expect.poll(() => ids(good), patiently).toEqual(['2']);
    await side.run(`alter table away rename to ${bad}`);
    await sync.caughtUp();
    expect(await ids(bad)).toEqual(['2']);
    await sync.close();
  });

  test("refuses a broken table for a new stream, and with deletes: 'keep'", async () => {
    const { bad, restart, tables } = await twoTables();
    await (await streams.start(from, to, tables, { deletes: 'keep' })).close();
    await to.run(`drop table ${bad}`);
    for (const options of [{ name: 'new' }, { deletes: 'keep' }]) {
      await expect(restart(options)).rejects.toMatchObject({ code: 'ERR_SCHEMA' });
    }
  });

  // SQLite has no roles.
  if (kind === 'sqlite') return;

  test('suspends a table whose trigger is not allowed', async () => {
    const { bad, good, ids, restart } = await twoTables();
    const role = await from.addRole();
    const grant = (rights: string, on: string) =>
      from.run(`grant ${rights} on ${on} to ${role.name}`);
    if (kind === 'mysql') await grant('select, insert, update, delete, create, drop', '*');
    else await from.run(`drop schema if exists coxswain cascade`);
    if (kind === 'postgres') await from.run(`create schema coxswain authorization ${role.name}`);
    await grant('select, trigger', good);
    await grant('select', bad);
    const options = {
      from: role.database,
      name: 'growing',
      capture: 'triggers',
      ...(kind === 'mysql' && { sweepMs: 3_600_000 }),
    };
    await expect(restart(options)).rejects.toThrow(/grant trigger on/);
    await (await streams.start(from, to, [good], options)).close();
    const sync = await restart(options);
    const reason = expect.stringContaining('grant trigger on');
    expect(sync.status().suspended).toEqual([{ table: bad, reason }]);
    await from.run(`insert into ${good} values (3)`);
    await expect.poll(() => ids(good), patiently).toEqual(['1', '2', '3']);
    await grant('trigger', bad);
    await sync.caughtUp();
    expect(await ids(bad)).toEqual(['1', '2']);
    await sync.close();
  });

  if (kind !== 'mysql') return;

  test.each(['MyISAM', 'MEMORY'])(
    'a target table in %s is refused, also for a stream that has run',
    async (engine) => {
      const { bad, restart, tables } = await twoTables();
      const remedy = `alter table \`${bad}\` engine = InnoDB`;
      await to.run(`alter table ${bad} engine = ${engine}`);
      await expect(restart()).rejects.toThrow(remedy);
      await to.run(remedy);
      await (await streams.start(from, to, tables)).close();
      await to.run(`alter table ${bad} engine = ${engine}`);
      await expect(streams.start(from, to, tables)).rejects.toThrow(remedy);
    },
  );
});
