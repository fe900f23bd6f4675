// The statements in errors about keys work on the table that they are about.
import { describe, expect, test } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const sides = useSides('key_advice', ['postgres', 'mariadb']);

const BY_RANGE = 'create table @ (id int not null, part int) partition by range (part)';
const PART = 'create table @_1 partition of @ for values from (0) to (9)';
const IN_MARIADB = 'partition by range (abs(part)) (partition p values less than (9))';

/** `@` stands for the table. Returns the message with which the start is refused. */
async function refuse(dialect: string, source: string, target = '', listed = '@') {
  const { from, sync, table, to } = sides(dialect, dialect);
  const named = (text: string) => text.replaceAll('@', table);
  await from.run(named(`${source}; insert into @ (id, part) values (1, 1)`));
  if (target !== '') await to.run(named(target));
  const start = () => sync([named(listed)], { createTables: true, start: false });
  const { code, message } = await start().catch((error) => error);
  expect(code).toBe('ERR_SCHEMA');
  return { from, to, start, message, statement: /alter table .*/s.exec(message)?.[0] };
}

describe.each([
  ['postgres', 'a column named row_id', 'create table @ (id int, part int, row_id text)'],
  [
    'postgres',
    'children',
    'create table @ (id int, part int); create table @_1 () inherits (@)',
    '@_1',
  ],
  ['postgres', 'partitions', `${BY_RANGE}; ${PART}`],
  [
    'postgres',
    'partitions with keys',
    `${BY_RANGE}; ${PART}; alter table @_1 add primary key (id)`,
  ],
  ['postgres', 'a parent', `${BY_RANGE}; ${PART}`, '@_1'],
  ['mariadb', 'a column named row_id', 'create table @ (id int, part int, ROW_ID text)'],
  ['mariadb', 'a numbered column', 'create table @ (id int auto_increment, part int, key (id))'],
  ['mariadb', 'partitions', `create table @ (id int, part int not null) ${IN_MARIADB}`],
])('a source table in %s without a key, and with %s,', (dialect, _, source, listed) => {
  test.skipIf(lacks(dialect))('is accepted after the statement in its error', async () => {
    const { from, start, statement } = await refuse(dialect, source, '', listed);
    await from.run(statement);
    await expect(start()).resolves.toBeDefined();
  });
});

const KEYED = 'create table @ (id int primary key, part int not null)';

describe.each([
  ['postgres', `${BY_RANGE.replace('(part)', '((part + 1))')}; ${PART}`, '', 'list them as'],
  ['postgres', `${BY_RANGE}; create table @_1 partition of @ default`, '', 'list them as'],
  ['mariadb', `create table @ (id int, part int) ${IN_MARIADB}`, '', 'as not null first'],
  ['postgres', KEYED, BY_RANGE, 'is partitioned by part'],
  ['mariadb', KEYED, `create table @ (id int, part int) ${IN_MARIADB}`, 'is partitioned by part'],
  ['postgres', KEYED, 'create table @ (n int primary key, id int unique, part int)', 'a default'],
  ['mariadb', KEYED, 'create table @ (n int primary key, id int unique, part int)', 'a default'],
])('a table in %s that no statement can correct (case %#)', (dialect, source, target, advice) => {
  test.skipIf(lacks(dialect))(`gets the advice "${advice}" instead`, async () => {
    const { message, statement } = await refuse(dialect, source, target);
    expect([message, statement]).toEqual([expect.stringContaining(advice), undefined]);
  });
});

test.skipIf(lacks('postgres'))(
  'a partition in the target gets a column by its parent',
  async () => {
    const target = `${BY_RANGE}; ${PART}; alter table @_1 add primary key (id)`;
    const source = `${target}; alter table @ add column more int`;
    const { start, statement, to } = await refuse('postgres', source, target, '@_1');
    await to.run(statement);
    await expect(start()).resolves.toBeDefined();
  },
);

test.skipIf(lacks('mariadb'))('the advised key leaves inserts without names working', async () => {
  const { from, statement } = await refuse('mariadb', 'create table @ (id int, part int)');
  await from.run(statement);
  const table = /alter table (\S+)/.exec(statement ?? '')?.[1];
  await from.run(`insert into ${table} values (2, 2)`);
  expect(await from.rows(`select * from ${table} where id = 2`)).toEqual([[2, 2]]);
});

test.skipIf(lacks('mariadb', 'postgres'))(
  'columns that differ only in case are matched by the option that the error names',
  async () => {
    const { both, from, sync, table, to } = sides('mariadb', 'postgres');
    await both(`create table ${table} (ID int primary key, UserName text, age int)`);
    await from.run(`insert into ${table} values (1, 'anna', 7)`);
    const { message } = await sync([table]).catch((error) => error);
    expect(message).toContain('only in case (id for ID, username for UserName)');
    const columns = JSON.parse(/\{.*\}/.exec(message)?.[0] ?? '');
    await (await sync([{ from: table, columns }])).caughtUp();
    expect(await to.rows(`select * from ${table}`)).toEqual([[1, 'anna', 7]]);
  },
);
