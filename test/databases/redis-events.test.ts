// Changed rows as events in a stream of Redis.
import {
  type ChangeSink,
  fromPg,
  RedisEventSink,
  RedisEventSource,
  syncTables,
} from 'coxswain/databases';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

const { REDIS_HOST: host = '127.0.0.1', REDIS_PORT = '6379' } = process.env;
const redis = new Redis({ host, port: Number(REDIS_PORT), lazyConnect: true, retryStrategy: null });
redis.on('error', () => undefined);
const refusal = await redis.connect().then(
  () => undefined,
  (error: unknown) => String(error),
);
if (refusal !== undefined) {
  console.warn(`Tests with Redis are skipped. ${host}:${REDIS_PORT}: ${refusal}`);
}

describe.skipIf(server === undefined || refusal !== undefined)('a RedisEventSink', () => {
  const stream = 'coxswain_test_events';
  const source = new RedisEventSource({ redis, stream, pollMs: 1 });
  let pair: Pair;
  const clear = () => redis.del(stream, `{${stream}}:coxswain`);
  beforeAll(async () => {
    await clear();
    pair = await openPair('redis');
  });
  afterAll(async () => {
    await pair.close();
    await clear();
    redis.disconnect();
  });

  const publish = (tables: readonly string[]) =>
    pair.sync(tables, { to: new RedisEventSink({ redis, stream }) });
  /** Applies events to a table in memory until it has `count` rows. */
  const follow = async (rows: Map<string, unknown>, count: number, after?: string) => {
    for await (const { changes, position } of source.read({ after })) {
      for (const change of changes) {
        if (change.type === 'truncate') rows.clear();
        else if (change.type === 'delete') rows.delete(String(change.key['id']));
        else rows.set(String(change.key['id']), change.row['n']);
      }
      if (rows.size === count) return position;
    }
    throw new Error('the events have ended');
  };

  test('sends all rows, then each change; a new copy forgets rows that are gone', async () => {
    await pair.from.query(`create table t (id int primary key, n text);
      insert into t values (1, 'a'), (2, null)`);
    const sync = await publish(['t']);
    const rows = new Map<string, unknown>();
    const first = await follow(rows, 2);
    expect(rows).toEqual(
      new Map([
        ['1', 'a'],
        ['2', null],
      ]),
    );
    await pair.from.query("update t set n = 'b' where id = 1; delete from t where id = 2");
    const second = await follow(rows, 1, first);
    expect(rows).toEqual(new Map([['1', 'b']]));
    rows.set('9', 'not in the database');
    await sync.copy();
    await sync.caughtUp();
    expect(await follow(rows, 1, second)).toBe(await source.end());
    expect(rows).toEqual(new Map([['1', 'b']]));
    // After a restart, it continues, and repeats nothing.
    await sync.close();
    const end = await source.end();
    const again = await publish(['t']);
    await pair.from.query("insert into t values (3, 'c')");
    await again.caughtUp();
    expect(Number((await source.end()).split(' ')[1])).toBe(Number(end.split(' ')[1]) + 1);
    await again.uninstall();
    expect(await redis.exists(stream)).toBe(0);
  });

  test('a reader notices when events are missing', async () => {
    await pair.from.query('create table u (id int primary key, n text)');
    const sync = await publish(['u']);
    const start = await source.end();
    await pair.from.query("insert into u select g, 'x' from generate_series(1, 3) g");
    await sync.caughtUp();
    await redis.xtrim(stream, 'MAXLEN', 2);
    const lost = { code: 'ERR_COMPACTED', message: expect.stringContaining('are missing') };
    await expect(source.read({ after: start }).next()).rejects.toMatchObject(lost);
    const end = await source.end();
    // Redis starts again without its data: the rows are sent again, as another history.
    await clear();
    await pair.from.query("insert into u values (4, 'x')");
    await sync.caughtUp();
    await expect(source.read({ after: end }).next()).rejects.toMatchObject(lost);
    expect(await follow(new Map(), 4)).toBe(await source.end());
    await sync.uninstall();
  });

  test('an idle reader notices an evicted stream, and can begin again', async () => {
    await pair.from.query('create table v (id int primary key, n text)');
    const sync = await publish(['v']);
    const start = await source.end();
    await pair.from.query("insert into v values (1, 'x')");
    await sync.caughtUp();
    await redis.del(stream);
    await expect(source.read({ after: start }).next()).rejects.toThrow('are missing');
    const end = await source.end();
    await sync.copy();
    await follow(new Map(), 1, end);
    await sync.uninstall();
  });

  test('the replication and a reader end while Redis is silent', async () => {
    const silence = { isOn: false, calls: 0 };
    const call = (command: string, ...values: string[]) =>
      silence.isOn ? new Promise(() => silence.calls++) : redis.call(command, ...values);
    const sync = await pair.sync(['v'], { to: new RedisEventSink({ redis: { call }, stream }) });
    await sync.caughtUp();
    silence.isOn = true;
    const stop = new AbortController();
    const read = new RedisEventSource({ redis: { call }, stream }).read({ signal: stop.signal });
    const next = read.next();
    await pair.from.query("insert into v values (2, 'y')");
    await expect.poll(() => silence.calls, { timeout: 30_000 }).toBe(2);
    stop.abort();
    await sync.close();
    expect((await next).done).toBe(true);
    silence.isOn = false;
    await sync.uninstall();
  });

  test('both keys have the same hash tag in a cluster whose client has a prefix', async () => {
    const prefixed = redis.duplicate({ keyPrefix: 'coxswain_test:' });
    const cluster = { isCluster: true, call: (...all) => prefixed.call(...all) };
    const sync = await pair.sync(['v'], { to: new RedisEventSink({ redis: cluster, stream }) });
    const { value } = await new RedisEventSource({ redis: cluster, stream }).read().next();
    expect(value.changes[0]).toEqual({ type: 'truncate', table: 'v' });
    const keys = await redis.keys('coxswain_test:*');
    expect(keys.map((key) => /\{.*\}/.exec(key)?.[0])).toEqual([`{${stream}}`, `{${stream}}`]);
    await sync.uninstall();
    expect(await redis.keys('coxswain_test:*')).toEqual([]);
    prefixed.disconnect();
  });

  test('is taken over by a new cluster only if it is told so', async () => {
    const { signal } = new AbortController();
    const claim = (token: number, takeOver = false): Promise<unknown> => {
      const sink: ChangeSink = new RedisEventSink({ redis, stream, takeOver });
      return sink.open('shop', token, signal);
    };
    await claim(9);
    await expect(claim(2)).rejects.toThrow('pass takeOver: true');
    expect(await claim(2, true)).toMatchObject({ fencingToken: 2 });
    await clear();
  });

  test('refuses what it does not accept, by name', async () => {
    expect(() => new RedisEventSink({ redis, stream: '{a}' })).toThrow('without braces');
    expect(() => new RedisEventSource({ redis, stream, poll: 1 } as never)).toThrow("'poll'");
    await expect(source.read({ after: '0' }).next()).rejects.toThrow('read: after');
    expect(() => new RedisEventSink({ redis, stream, maxEntries: 0 })).toThrow('maxEntries');
    const to = new RedisEventSink({ redis, stream });
    const timed = syncTables({ from: fromPg(pair.from), to, tables: ['t'], capture: 'timestamps' });
    await expect(timed).rejects.toThrow('syncTables: capture');
  });
});
