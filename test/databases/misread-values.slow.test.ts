// A target compares values as it has read them, so `verify` cannot see that their meaning changed.
import { describe, expect, test } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';
import { recordingLogger } from '../support/open-cluster/members.ts';

const open = useSides('misread_values');
const strict = { quietMs: 0, strict: true };

async function create(source: string, given: string, target: string, own: string, value: string) {
  const sides = open(source, target);
  const { from, table, to } = sides;
  await from.run(`create table ${table} (id int primary key, v ${given}, note text);
    insert into ${table} values (1, ${value}, 'a')`);
  await to.run(`create table ${table} (id int primary key, v ${own}, note text)`);
  return sides;
}

for (const [source, given, target, own, value] of [
  ['mariadb', 'bigint', 'postgres', 'interval', '1000000'],
  ['sqlite', 'integer', 'postgres', 'date', '101010'],
  ['postgres', 'integer', 'postgres', 'bit varying', '10'],
  ['mariadb', 'blob', 'postgres', 'text', "'tea'"],
  ['postgres', 'bytea', 'mariadb', 'text', "'tea'"],
  ['postgres', 'text', 'postgres', 'bytea', String.raw`'a\\b'`],
]) {
  test.skipIf(lacks(source, target))(
    `${given} from ${source} into ${own} in ${target} warns, and fails a strict cutOver`,
    async () => {
      const { sync: start, table } = await create(source, given, target, own, value);
      const { lines, logger } = recordingLogger();
      const sync = await start([table], { logger });
      await sync.caughtUp();
      const facts = `column v of \\S*${table}\\S* has the type ${own}, .* the source has ${given}`;
      const warning = expect.stringMatching(new RegExp(facts, 'i'));
      expect(lines).toEqual([warning]);
      expect(await sync.cutOver({ dryRun: true, accept: ['meaning'] })).toMatchObject({
        rows: 1,
        warnings: [warning],
      });
      await expect(sync.cutOver(strict)).rejects.toMatchObject({ code: 'ERR_CUT_OVER' });
    },
  );
}

for (const [source, given, target, own, value] of [
  ['mariadb', 'bit(8)', 'postgres', 'bit(8)', '10'],
  ['mariadb', 'bit(8)', 'postgres', 'bytea', '10'],
  ['mariadb', 'time', 'postgres', 'interval', "'01:00'"],
  ['postgres', 'bytea', 'sqlite', 'text', "'tea'"],
  ['sqlite', 'any', 'postgres', 'bytea', "x'00ff'"],
]) {
  test.skipIf(lacks(source, target))(
    `${given} from ${source} into ${own} in ${target} passes a strict cutOver`,
    async () => {
      const { sync: start, table } = await create(source, given, target, own, value);
      expect(await (await start([table])).cutOver(strict)).toMatchObject({ rows: 1 });
    },
  );
}

describe.skipIf(lacks('postgres'))('the warning of a number in an interval column', () => {
  const createDurations = () => create('postgres', 'bigint', 'postgres', 'interval', '1000000');
  const micros = { v: (text: string) => `${text} microseconds` };
  const other = { note: (text: string) => text };

  test.each([
    ['ends with a converter of the table', micros, undefined, 0],
    ['ends with a converter of the stream', other, micros, 0],
    ['stays with a converter for another column', other, other, 1],
    ['stays with one function for all columns', undefined, other.note, 1],
  ])('%s', async (_, own, convert, count) => {
    const { sync: start, table } = await createDurations();
    const sync = await start([{ from: table, convert: own }], { convert });
    expect((await sync.cutOver({ dryRun: true, accept: ['meaning'] })).warnings).toHaveLength(
      count,
    );
  });

  test('ends at the next start after the type was changed', async () => {
    const { sync: start, table, to } = await createDurations();
    const sync = await start([table]);
    await expect(sync.cutOver(strict)).rejects.toThrow('as seconds');
    await sync.close();
    await to.run(`alter table ${table} alter v type bigint using extract(epoch from v)`);
    expect(await (await start([table])).cutOver(strict)).toMatchObject({ rows: 1 });
  });
});
