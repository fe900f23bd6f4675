// A target compares values as it has read them, so `verify` cannot see that their meaning changed.
import { fromPg } from 'coxswain/databases';
import pg from 'pg';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const open = useSides('misread_values');
const REFUSAL = { code: 'ERR_SCHEMA', message: expect.stringContaining('the option convert') };

async function create(source: string, given: string, target: string, own: string, value: string) {
  const sides = open(source, target);
  const { from, table, to } = sides;
  await from.run(`create table ${table} (id int primary key, v ${given}, note text);
    insert into ${table} values (1, ${value}, 'a')`);
  await to.run(`create table ${table} (id int primary key, v ${own}, note text)`);
  const text = target === 'postgres' ? 'v::text' : 'cast(v as char)';
  return { ...sides, stored: async () => (await to.rows(`select ${text} from ${table}`)).join() };
}

for (const [source, given, target, own, value, converter, stored] of [
  ['mariadb', 'bigint', 'postgres', 'interval', '90000000', 'microseconds', '00:01:30'],
  ['postgres', 'bigint', 'postgres', 'interval', '90000', 'milliseconds', '00:01:30'],
  ['sqlite', 'integer', 'postgres', 'interval', '90', 'seconds', '00:01:30'],
  ['sqlite', 'integer', 'postgres', 'date', '86400', 'unixSeconds', '1970-01-02'],
  ['postgres', 'integer', 'postgres', 'bit varying', '10', 'asIs', '10'],
  ['mariadb', 'blob', 'postgres', 'text', "'tää'", 'utf8Text', 'tää'],
  ['postgres', 'bytea', 'mariadb', 'text', "'tea'", 'utf8Text', 'tea'],
  ['postgres', 'text', 'postgres', 'bytea', String.raw`'\x41'`, 'utf8Bytes', '\\x5c783431'],
]) {
  test.skipIf(lacks(source, target))(
    `${given} from ${source} into ${own} in ${target} is refused without ${converter}`,
    async () => {
      const sides = await create(source, given, target, own, value);
      await expect(sides.sync([sides.table])).rejects.toMatchObject(REFUSAL);
      const sync = await sides.sync([sides.table], { convert: { v: converter } });
      expect(await sync.verify()).toMatchObject({ equal: true });
      expect(await sides.stored()).toBe(stored);
      await sync.close();
      await expect(sides.sync([sides.table])).rejects.toMatchObject(REFUSAL);
    },
  );
}

for (const [source, given, target, own, value, stored] of [
  ['mariadb', 'bit(8)', 'postgres', 'bit(8)', '10', '00001010'],
  ['mariadb', 'bit(8)', 'postgres', 'bytea', '10', '\\x0a'],
  ['mariadb', 'time', 'postgres', 'interval', "'01:00'", '01:00:00'],
  ['sqlite', 'any', 'postgres', 'bytea', "x'00ff'", '\\x00ff'],
  ['sqlite', 'text', 'postgres', 'text', String.raw`'\x41'`, '\\x41'],
  ['postgres', 'text', 'mariadb', 'varbinary(9)', String.raw`'\x41'`, '\\x41'],
]) {
  test.skipIf(lacks(source, target))(
    `${given} from ${source} into ${own} in ${target} needs no converter`,
    async () => {
      const sides = await create(source, given, target, own, value);
      // The converter of another column must not change how this one is read.
      await (await sides.sync([sides.table], { convert: { note: (text) => text } })).caughtUp();
      expect(await sides.stored()).toBe(stored);
    },
  );
}

for (const [source, target, own, value, converter, stored] of [
  ['sqlite', 'postgres', 'text', "cast('tea' as blob)", 'utf8Text', 'tea'],
  ['sqlite', 'mariadb', 'text', "cast('tea' as blob)", 'utf8Text', 'tea'],
  ['sqlite', 'postgres', 'bytea', String.raw`'\x41'`, 'utf8Bytes', '\\x5c783431'],
  ['postgres', 'postgres', 'interval', "'90'", 'seconds', '00:01:30'],
  ['postgres', 'postgres', 'date', "'today'", () => '2020-01-02', '2020-01-02'],
]) {
  test.skipIf(lacks(source, target))(
    `${value} in a text column of ${source} is rejected by ${own} in ${target}`,
    async () => {
      const sides = await create(source, 'text', target, own, value);
      const first = await sides.sync([sides.table]);
      expect(await first.verify()).toMatchObject({ equal: false, rejected: 1, missing: [{}] });
      await first.close();
      await (await sides.sync([sides.table], { convert: { v: converter } })).caughtUp();
      expect(await sides.stored()).toBe(stored);
    },
  );
}

test.skipIf(lacks('postgres'))('one function for all columns names no meaning', async () => {
  const { sync, table } = await create('postgres', 'bigint', 'postgres', 'interval', '1');
  const keep = (text: string) => text;
  await expect(sync([table], { convert: keep })).rejects.toMatchObject(REFUSAL);
  const shadowed = sync([{ from: table, convert: keep }], { convert: { v: 'seconds' } });
  await expect(shadowed).rejects.toMatchObject(REFUSAL);
  await sync([{ from: table, convert: { note: keep } }], { convert: { v: 'seconds' } });
});

test.skipIf(lacks('postgres'))('a new ambiguous column suspends only its table', async () => {
  const { both, from, sync: start, table, to } = open('postgres', 'postgres');
  await both(`create table ${table} (id int primary key); create table free (id int primary key)`);
  const sync = await start([table, 'free']);
  await sync.caughtUp();
  await to.run(`alter table ${table} add v interval`);
  await from.run(`alter table ${table} add v bigint default 90; insert into ${table} values (1)`);
  await expect(sync.verify({ timeoutMs: 20_000 })).rejects.toMatchObject(REFUSAL);
  await from.run('insert into free values (1)');
  await expect.poll(() => to.rows('select * from free'), { timeout: 20_000 }).toEqual([[1]]);
  expect(await to.rows(`select * from ${table} where v is not null`)).toEqual([]);
});

describe.skipIf(lacks('postgres', 'mariadb'))('from a server that is not in UTC', () => {
  async function createIn(zone: string, given: string, target: string, own: string, value: string) {
    const sides = await create('postgres', given, target, own, `'${value}'`);
    const pool = new pg.Pool({ ...sides.from.pool.options, options: `-c timezone=${zone}` });
    let sync: Awaited<ReturnType<typeof sides.sync>>;
    onTestFinished(() => Promise.resolve(sync?.close()).then(() => pool.end()));
    const start = async (v?: object) => {
      sync = await sides.sync([sides.table], { from: fromPg(pool), ...(v && { convert: { v } }) });
      return sync;
    };
    return { ...sides, start };
  }
  const BERLIN = { zone: 'Europe/Berlin' };

  test.each([
    ['timestamptz', 'postgres', 'timestamp', '2026-07-01 10:00:00.000001Z', '12:00:00.000001'],
    ['timestamptz', 'mariadb', 'datetime', '2026-01-01 10:00:00Z', '11:00:00'],
    ['timestamp', 'postgres', 'timestamptz', '2026-07-01 12:00:00', '10:00:00'],
    ['timestamp', 'postgres', 'timestamptz', '2026-10-25 02:30:00', '00:30:00'],
    ['timestamp', 'mariadb', 'timestamp null', '2026-01-01 12:00:00', '11:00:00'],
  ])('%s into %s %s needs a zone, for %s', async (given, target, own, value, time) => {
    const { start, table, to } = await createIn('Europe/London', given, target, own, value);
    await expect(start()).rejects.toThrow("the source's time zone is Europe/London");
    expect(await (await start(BERLIN)).verify()).toMatchObject({ equal: true });
    const inUtc =
      target === 'postgres' ? "(v at time zone 'UTC')" : "convert_tz(v, @@time_zone, '+00:00')";
    const stored = own.match(/tz|null/) ? inUtc : 'v';
    const isRight = `${stored} = '${value.slice(0, 11)}${time}'`;
    expect(await to.rows(`select id from ${table} where ${isRight}`)).toEqual([[1]]);
  });

  test('a local time needs a zone if only the process is not in UTC', async () => {
    const sides = await createIn('UTC', 'timestamp', 'postgres', 'timestamptz', '2026-07-01 12:00');
    vi.stubEnv('TZ', 'Europe/London');
    onTestFinished(() => void vi.unstubAllEnvs());
    await expect(sides.start()).rejects.toThrow("this process's time zone is Europe/London");
    await (await sides.start({ zone: 'Europe/London' })).caughtUp();
    const isRight = "v = '2026-07-01 11:00Z'";
    expect(await sides.to.rows(`select id from ${sides.table} where ${isRight}`)).toEqual([[1]]);
  });

  test.each(['Europe/London', 'JST-9'])(
    'an instant needs a zone in a process in %s',
    async (zone) => {
      const sides = await createIn('UTC', 'timestamptz', 'postgres', 'timestamp', '2026-07-01');
      vi.stubEnv('TZ', zone);
      onTestFinished(() => void vi.unstubAllEnvs());
      await expect(sides.start()).rejects.toThrow("this process's time zone is");
    },
  );

  test('a time that the clocks have skipped is rejected', async () => {
    const sides = await createIn('UTC', 'timestamp', 'postgres', 'timestamptz', '2026-03-29 02:30');
    await expect((await sides.start(BERLIN)).caughtUp()).rejects.toThrow('have skipped');
  });

  test('a zone is refused where it would move the times, or does not exist', async () => {
    const sides = await createIn('Asia/Tokyo', 'timestamp', 'postgres', 'timestamp', '2026-01-01');
    await expect(sides.start(BERLIN)).rejects.toThrow('would move each time');
    await expect(sides.start({ zone: 'Berlin' })).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
    });
    await (await sides.start()).caughtUp();
  });
});

for (const source of ['postgres', 'mariadb']) {
  test.skipIf(lacks(source))(`numbers from ${source} are numbers in SQLite`, async () => {
    const { from, sync: start, table, to } = open(source, 'sqlite');
    await from.run(`create table ${table} (id decimal(20) primary key, price decimal(30, 2));
      insert into ${table} values (9, 9.99), (10, 100.5), (11, 12345678901234567890.01)`);
    const sync = await start([table], { createTables: true });
    await expect(sync.caughtUp()).rejects.toThrow('has too many digits');
    expect(await to.rows(`select max(id), max(price) from ${table}`)).toEqual([[10, 100.5]]);
  });
}

for (const [source, given] of [
  ['postgres', 'timestamptz'],
  ['mariadb', 'timestamp null'],
]) {
  test.skipIf(lacks(source, 'postgres'))(
    `a running stream from ${source} shifts no time after its column has become timestamptz`,
    async () => {
      const sides = await create(source, given, 'postgres', 'timestamp', "'2026-07-01 10:00'");
      const { from, table, to } = sides;
      const sync = await sides.sync([table], { convert: { v: { zone: 'Europe/Berlin' } } });
      await sync.caughtUp();
      await to.run(`alter table ${table} alter v type timestamptz
        using v at time zone 'Europe/Berlin'`);
      const before = await sides.stored();
      await from.run(`update ${table} set note = 'b'`);
      await expect.poll(() => sync.status().reason).toContain('{ zone } would move each time');
      expect(await sides.stored()).toBe(before);
    },
  );
}
