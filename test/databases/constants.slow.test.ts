// Two sources with the same keys fill one table.
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { createStreams, has, KINDS, openPlace, type Place } from '../support/databases/places.ts';

describe.skipIf(!has(...KINDS)).each(KINDS)('two shops with a target in %s', (kind) => {
  const streams = createStreams();
  let north: Place;
  let south: Place;
  let all: Place;
  beforeAll(async () => {
    north = await openPlace('postgres', 'constants_north');
    south = await openPlace('sqlite', 'constants_south');
    all = await openPlace(kind, 'constants_all');
  });
  afterEach(() => streams.end());
  afterAll(() => Promise.all([north, south, all].map((place) => place.close())));

  async function fill(table: string) {
    for (const place of [north, south]) {
      await place.run(`create table ${table} (id integer primary key, item text);
        insert into ${table} values (1, 'a'), (2, 'b'), (3, 'c')`);
    }
  }

  test('write, delete, sweep, verify and truncate only their own rows', async () => {
    await fill('orders');
    const start = (place: Place, shop: string) =>
      streams.start(place, all, ['orders'], { constants: { shop }, createTables: true });
    const first = await start(north, 'n');
    await expect(start(south, 'N')).rejects.toThrow('has another source');
    const second = await start(south, "s'");
    const rows = async () => {
      await Promise.all([first.caughtUp(), second.caughtUp()]);
      return (await all.rows('select shop, id, item from orders')).join(' ');
    };
    await north.run("delete from orders where id = 1; update orders set item = 'x' where id = 2");
    await south.run('delete from orders where id = 3');
    expect(await rows()).toBe("n|2|x n|3|c s'|1|a s'|2|b");
    await all.run("insert into orders values ('n', 9, 'stray')");
    expect(await second.verify()).toMatchObject({ equal: true, rows: 2 });
    expect((await first.verify()).extra).toEqual([{ table: 'orders', key: { id: '9' } }]);
    await first.copy();
    expect(await rows()).toBe("n|2|x n|3|c s'|1|a s'|2|b");
    await north.run('truncate orders');
    expect(await rows()).toBe("s'|1|a s'|2|b");
    expect(streams.warnings).toEqual([]);
  });

  test('refuse a constant that does not fit, and retry a rejected row', async () => {
    await fill('checked');
    await all.run(`create table checked (shop integer, id integer, item text check (item <> 'b'),
      primary key (shop, id))`);
    const start = (shop: string | number) =>
      streams.start(north, all, ['checked'], { constants: { shop } });
    await expect(start('007')).rejects.toThrow('cannot hold the option constants');
    const sync = await start(7);
    expect((await sync.rejected()).map(({ key }) => key)).toEqual([{ id: '2' }]);
    await north.run("update checked set item = 'z' where id = 2");
    expect(await sync.retry()).toBe(0);
    expect(await all.rows('select * from checked')).toEqual(['7|1|a', '7|2|z', '7|3|c']);
  });

  if (kind !== 'sqlite') {
    test('leave a table that numbers new rows after a cutover', async () => {
      await north.run('create table ids (id serial primary key); insert into ids default values');
      const options = { constants: { shop: 7 }, createTables: true };
      await (await streams.start(north, all, ['ids'], options)).cutOver();
      await all.run('insert into ids (shop) values (7)');
      expect(await all.rows('select shop, id from ids')).toEqual(['7|1', '7|2']);
    });
  }

  test('get a warning without constants', async () => {
    await fill('Mixed');
    const options = { deletes: 'keep', createTables: true } as const;
    for (const place of [south, north]) await streams.start(place, all, ['mixed'], options);
    expect(streams.warnings).toEqual([expect.stringMatching(/overwrite each other .*mixed/)]);
  });
});
