// The other sources and sinks do what the suites of the testkit demand.
import { changeSinkSuite, changeSourceSuite } from 'coxswain/testkit';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { type MariadbDatabase, mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';
import {
  keySink,
  keySource,
  mariadbSink,
  mariadbSource,
  postgresSource,
  redisSink,
} from '../support/databases/under-test.ts';

const { REDIS_HOST: host = '127.0.0.1', REDIS_PORT = '6379' } = process.env;
const client = new Redis({
  host,
  port: Number(REDIS_PORT),
  lazyConnect: true,
  retryStrategy: null,
});
client.on('error', () => undefined);
const redis = await client.connect().then(
  () => client,
  (error: unknown) => {
    console.warn(`The suite for Redis is skipped. ${host}:${REDIS_PORT}: ${error}`);
  },
);

describe.skipIf(server === undefined)('PostgreSQL with timestamps', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair('suites');
  });
  afterAll(() => pair.close());
  for (const { name, run } of changeSourceSuite(() => postgresSource(pair.from, true))) {
    test(name, run);
  }
});

describe.skipIf(mariadb === undefined)('MariaDB', () => {
  let database: MariadbDatabase;
  beforeAll(async () => {
    database = await openMariadb('suites');
  });
  afterAll(() => database.drop());
  const cases = [
    ...(['binlog', 'triggers'] as const).flatMap((capture) =>
      changeSourceSuite(() => mariadbSource(database.pool, capture)).map(({ name, run }) => ({
        name: `${capture}: ${name}`,
        run,
      })),
    ),
    ...changeSinkSuite(() => mariadbSink(database.pool)),
  ];
  for (const { name, run } of cases) test(name, run);
});

describe('replicated keys', () => {
  const cases = [...changeSourceSuite(keySource), ...changeSinkSuite(keySink)];
  for (const { name, run } of cases) test(name, run);
});

describe.skipIf(redis === undefined)('Redis', () => {
  afterAll(() => redis?.disconnect());
  for (const { name, run } of changeSinkSuite(() => redisSink(redis as Redis))) test(name, run);
});
