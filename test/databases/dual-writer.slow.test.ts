// Writes that reach two databases, and reads that compare them.
import { DualWriter, type ReadDifference } from 'coxswain/databases';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('a DualWriter', () => {
  let pair: Pair;
  let databases: { readonly primary: pg.Pool; readonly secondary: pg.Pool };
  beforeAll(async () => {
    pair = await openPair('dual');
    databases = { primary: pair.from, secondary: pair.to };
  });
  afterAll(() => pair.close());

  const add = (table: string) => (client: pg.PoolClient) =>
    client.query(`insert into ${table} (name) values ('x') returning id`);
  const count = async (pool: pg.Pool, table: string) =>
    (await pool.query(`select from ${table}`)).rowCount;

  test('waits for the secondary if it is strict', async () => {
    await pair.both('create table s (id serial primary key, name text)');
    const sync = await pair.sync(['s']);
    const writer = new DualWriter({ ...databases, sync, mode: 'strict' });
    const { isCopied, value } = await writer.write(add('s'));
    expect([isCopied, value.rows]).toEqual([true, [{ id: 1 }]]);
    expect(await count(pair.to, 's')).toBe(1);
    const own = new Error('of the host');
    const failing = writer.write(async (client) => {
      await add('s')(client);
      throw own;
    });
    await expect(failing).rejects.toBe(own);
    expect(await count(pair.from, 's')).toBe(1);
  });

  test('says that a write was not copied if the secondary refuses it, and keeps it', async () => {
    await pair.both('create table r (id serial primary key, name text)');
    await pair.to.query("alter table r add check (name <> 'x')");
    const sync = await pair.sync(['r']);
    const strict = new DualWriter({ ...databases, sync, mode: 'strict' });
    expect((await strict.write(add('r'))).isCopied).toBe(false);
    expect(await count(pair.from, 'r')).toBe(1);
    // The write counts, and arrives once the secondary accepts it.
    await pair.to.query('alter table r drop constraint r_name_check');
    await sync.retry();
    expect(await count(pair.to, 'r')).toBe(1);
    await sync.close();
    expect((await strict.write(add('r'))).isCopied).toBe(false);
    const { isCopied } = await new DualWriter({ ...databases, sync }).write(add('r'));
    expect(isCopied).toBeUndefined();
  });

  test('compares reads in the shadow, and answers from the primary', async () => {
    await pair.both('create table c (id serial primary key, name text)');
    const sync = await pair.sync(['c']);
    const differences: ReadDifference[] = [];
    const writer = new DualWriter({
      ...databases,
      sync,
      mode: 'shadow',
      onDifference: (difference) => differences.push(difference),
    });
    await writer.write(add('c'));
    const read = (client: pg.PoolClient) => client.query('select * from c');
    // The secondary is behind at this moment, which is no difference.
    expect((await writer.read(read)).rows).toEqual([{ id: 1, name: 'x' }]);
    expect(await writer.shadowReads()).toEqual({ equal: 1, different: 0, undecided: 0 });
    await pair.to.query("update c set name = 'other'");
    expect((await writer.read(read)).rows).toEqual([{ id: 1, name: 'x' }]);
    expect(await writer.shadowReads()).toMatchObject({ equal: 1, different: 1 });
    await pair.from.query('create view only_here as select * from c');
    await writer.read((client) => client.query('select * from only_here'));
    expect(await writer.shadowReads()).toMatchObject({ equal: 1, different: 2 });
    expect(differences).toHaveLength(2);
    expect(differences.map(({ error }) => error?.message)).toContain(
      'relation "only_here" does not exist',
    );
  });

  test('lets no more than a thousand reads wait for a slow secondary', async () => {
    const waiting: (() => void)[] = [];
    const caughtUp = () => new Promise<void>((_, reject) => waiting.push(reject));
    const idle = await pair.sync(['s'], { start: false });
    const sync = { caughtUp, status: () => idle.status() };
    const writer = new DualWriter({ ...databases, sync, mode: 'shadow' });
    await Promise.all(Array.from({ length: 1003 }, () => writer.read(async () => 1)));
    expect(waiting).toHaveLength(1000);
    for (const giveUp of waiting) giveUp();
    expect(await writer.shadowReads()).toEqual({ equal: 0, different: 0, undecided: 1003 });
  });

  test('names what is missing', async () => {
    const sync = await pair.sync(['s'], { start: false });
    const create = (options: object) => () =>
      new DualWriter({ primary: pair.from, sync, ...options });
    expect(create({ mode: 'shadow' })).toThrow('new DualWriter: secondary is undefined');
    expect(create({ mode: 'both' })).toThrow('async, strict, shadow');
    expect(create({ sync: {} })).toThrow('new DualWriter: sync');
  });
});
