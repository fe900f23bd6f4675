// The sources and sinks for PostgreSQL and SQLite do what the suites of the testkit demand.
import { changeSinkSuite, changeSourceSuite } from 'coxswain/testkit';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { openPair, type Pair, server } from '../support/databases/pair.ts';
import { sqliteDrivers } from '../support/databases/sqlite.ts';
import {
  postgresSink,
  postgresSource,
  sqliteSink,
  sqliteSource,
} from '../support/databases/under-test.ts';

describe.skipIf(server === undefined)('PostgreSQL', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  const cases = [
    ...changeSourceSuite(() => postgresSource(pair.from, false)),
    ...changeSinkSuite(() => postgresSink(pair.to)),
  ];
  for (const { name, run } of cases) test(name, run);
});

for (const driver of sqliteDrivers) {
  describe.each([true, false])(`SQLite with ${driver.name}, in the exact form: %s`, (isExact) => {
    const cases = [
      ...changeSourceSuite(() => sqliteSource(driver, isExact)),
      ...changeSinkSuite(() => sqliteSink(driver, isExact)),
    ];
    for (const { name, run } of cases) test(name, run);
  });
}
