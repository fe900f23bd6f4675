// A stream that 5c687ee has begun keeps writing as the origin, and rounds no value.
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import {
  createStreams,
  has,
  KINDS,
  openPlace,
  type Place,
  rejectedKeys,
} from '../support/databases/places.ts';

describe.each(KINDS.filter((kind) => kind !== 'sqlite' && has('postgres', kind)))(
  'a stream without an entry in the registry of %s',
  (kind) => {
    let from: Place;
    let to: Place;
    const streams = createStreams();
    beforeAll(async () => {
      [from, to] = await Promise.all([openPlace('postgres', 'old_a'), openPlace(kind, 'old_b')]);
    });
    afterEach(() => streams.end());
    afterAll(() => Promise.all([from.close(), to.close()]));

    test('rejects what the target would round, and checks foreign keys', async () => {
      const schema = (number: string, time: string) => `create table sums (
        id int primary key, n ${number}, t ${time}, s varchar(${number.length}), up int,
        foreign key (up) references sums (id))`;
      const cursors = kind === 'postgres' ? 'coxswain.cursor' : 'coxswain_cursor';
      await from.run(schema('numeric(20, 10)', 'timestamp'));
      await to.run(schema('decimal(5, 2)', kind === 'postgres' ? 'timestamp(1)' : 'datetime(1)'));
      await (await streams.start(from, to, ['sums'])).close();
      // That build has the same tables and the same row for the cursor, but no registry.
      await to.run(`delete from ${cursors} where stream like 'coxswain register%'`);
      await from.run(`alter table sums drop constraint sums_up_fkey;
        insert into sums values (1, -9.995, '2024-01-01 10:00:00.14', 'a', null),
          (2, 1, null, 'a' || repeat(' ', 14), null), (3, 1, null, 'a', 9)`);
      for (const _ of ['first start', 'with the registry']) {
        const sync = await streams.start(from, to, ['sums']);
        await sync.retry();
        expect(await rejectedKeys(sync)).toEqual(['1', '2', '3']);
        await sync.close();
      }
      await to.run(
        kind === 'postgres'
          ? 'alter table sums alter n type decimal(6, 3), alter t type timestamp(2)'
          : 'alter table sums modify n decimal(6, 3), modify t datetime(2)',
      );
      const sync = await streams.start(from, to, ['sums']);
      await sync.retry();
      expect(await to.rows('select n, t from sums where id = 1')).toEqual([
        '-9.995|2024-01-01 10:00:00.14',
      ]);
    });
  },
);
