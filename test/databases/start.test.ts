// A start reads each catalog once.
import { expect, test } from 'vitest';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const open = useSides('start', ['postgres']);

test.skipIf(lacks('postgres'))('syncTables reads the triggers of each side once', async () => {
  const { both, from, sync, table, to } = open('postgres', 'postgres');
  await both(`create table ${table} (id int primary key, parent int references ${table})`);
  const statements: string[] = [];
  const traced = (database) => ({
    label: database.label,
    connect: async () => {
      const connection = await database.connect();
      const query = (text: string, values) => {
        statements.push(text);
        return connection.query(text, values);
      };
      return { query, release: (error) => connection.release(error) };
    },
  });
  await sync([table], { from: traced(from.database), to: traced(to.database) });
  expect(statements.filter((text) => text.includes('disable trigger'))).toHaveLength(2);
});
