// Cascades and foreign keys with more rows than fit into a batch.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('with foreign keys, the target is equal', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair('cascades');
  });
  afterAll(() => pair.close());

  const follow = async (name: string, action: string, items: number) => {
    const [customer, order, item] = ['customer', 'order', 'item'].map((each) => `${name}_${each}`);
    await pair.both(`create table ${customer} (id int primary key, n int);
      create table ${order} (id int primary key, customer int references ${customer} ${action});
      create table ${item} (id int primary key, of_order int references ${order} ${action});
      create index on ${item} (of_order)`);
    await pair.from.query(`insert into ${customer} values (1), (2);
      insert into ${order} values (10, 1);
      insert into ${item} select g, 10 from generate_series(1, ${items}) g`);
    const sync = await pair.sync([`${customer}`, `${order}`, `${item}`], { pollMs: 3_600_000 });
    await sync.caughtUp();
    return sync;
  };

  test('after a cascade has reached too many rows to look at each', async () => {
    const sync = await follow('many', 'on delete cascade', 60_000);
    await pair.from.query(
      'update many_order set customer = 2; delete from many_customer where id = 1',
    );
    await sync.caughtUp();
    expect(await pair.same('select count(*) from many_item')).toEqual(['(60000)']);
  });

  test.each([
    ['cascade', 'on delete cascade'],
    ['plain', ''],
  ])('if a parent is read as gone a batch before its child has moved: %s', async (name, action) => {
    const sync = await follow(name, action, 3);
    for (const [old, next] of [
      [1, 2],
      [2, 3],
    ] as const) {
      await pair.from.query(`update ${name}_customer set n = 1 where id = ${old};
        insert into ${name}_customer select g from generate_series(3, 12000) g
          on conflict (id) do update set n = 2;
        update ${name}_order set customer = ${next}; delete from ${name}_customer where id = ${old}`);
      await sync.caughtUp();
      expect(await pair.same(`select * from ${name}_item order by id`)).toHaveLength(3);
      await pair.same(`select min(id), count(*) from ${name}_customer`);
      expect(sync.status()).toMatchObject({ errorCount: 0, rejected: 0 });
    }
  });
});
