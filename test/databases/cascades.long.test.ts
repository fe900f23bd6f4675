// Cascades and foreign keys with more rows than fit into a batch.
import * as fc from 'fast-check';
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
        update ${name}_order set customer = ${next};
        delete from ${name}_customer where id = ${old}`);
      await sync.caughtUp();
      expect(await pair.same(`select * from ${name}_item order by id`)).toHaveLength(3);
      await pair.same(`select min(id), count(*) from ${name}_customer`);
      expect(sync.status()).toMatchObject({ errorCount: 0, rejected: 0 });
    }
  });

  test('after random moves, deletes and new keys, while it follows and copies', async () => {
    const cascade = 'on delete cascade on update cascade';
    await pair.both(`create table a (id int primary key, mail int unique);
      create table b (id int primary key, a int references a ${cascade},
        up int references b ${cascade});
      create table c (id int primary key, b int references b ${cascade},
        a int references a on delete set null on update cascade)`);
    const statements = [
      'insert into a values ($1::int, $2::int + $1::int * 100)',
      'insert into b values ($1, $2)',
      'insert into b select $1, a, id from b where id = $2',
      'insert into c select $1, id, a from b where id = $2',
      'update b set a = $2 where id = $1',
      'update b set up = $2 where id = $1',
      'update c set b = $2 where id = $1',
      'update b set id = $2 where id = $1',
      'delete from a where id = $1 and id > $2',
      'delete from b where id = $1 and id > $2',
    ];
    const id = fc.integer({ min: 1, max: 9 });
    const write = fc.tuple(fc.constantFrom(...statements), id, id);
    const rounds = await fc.sample(fc.array(write, { minLength: 40, maxLength: 40 }), {
      numRuns: 50,
      seed: 1,
    });
    const sync = await pair.sync(['a', 'b', 'c'], { pollMs: 5 });
    for (const [round, writes] of rounds.entries()) {
      if (round % 10 === 0) await sync.copy(['a']);
      for (const [text, ...values] of writes) {
        // Many of them break a constraint.
        await pair.from.query(text, values).catch((error) => expect(error.code).toMatch(/^23/));
      }
      await sync.caughtUp();
      expect(await sync.retry()).toBe(0);
      for (const table of 'abc') await pair.same(`select * from ${table} order by id`);
    }
  });
});
