// What a ReadWriteRouter says of writes that fail, and of options that it does not accept.
import { ReadWriteRouter } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TcpProxy } from '../../tools/chaos/tcp-proxy.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('a ReadWriteRouter', () => {
  let pair: Pair;
  let again: pg.Pool;
  let router: ReadWriteRouter<pg.PoolClient>;
  beforeAll(async () => {
    pair = await openPair('router');
    await pair.from.query(`create table t (id int primary key deferrable initially deferred)`);
    // Both names lead to the same server, as on the machine of a developer.
    again = new pg.Pool(pair.from.options);
    router = new ReadWriteRouter({ servers: [pair.from, again] });
  });
  afterAll(async () => {
    await again.end();
    await pair.close();
  });

  const add = (id: number) => (client: pg.PoolClient) =>
    client.query('insert into t values ($1)', [id]);
  const count = async (client: pg.PoolClient) => (await client.query('select from t')).rowCount;

  test('commits the work, or nothing of it', async () => {
    const { token } = await router.write(add(1));
    const own = new Error('of the host');
    const failing = async (client: pg.PoolClient) => {
      await add(2)(client);
      throw own;
    };
    await expect(router.write(failing)).rejects.toBe(own);
    expect(await router.read(count, { token })).toBe(1);
  });

  test('tells that nothing was written when the commit itself is refused', async () => {
    const refused = { code: 'ERR_DATABASE', outcome: 'not-applied', retryable: false };
    await expect(router.write(add(1))).rejects.toMatchObject(refused);
    const ignoring = async (client: pg.PoolClient) => {
      await add(3)(client);
      await client.query('select 1 / 0').catch(() => undefined);
    };
    await expect(router.write(ignoring)).rejects.toMatchObject({
      ...refused,
      message: expect.stringContaining('nothing was written'),
    });
    expect(await router.read(count)).toBe(1);
  });

  test('does not write in a read, and lets a write choose its isolation level', async () => {
    await expect(router.read(add(4))).rejects.toMatchObject({ code: '25006' });
    await router.write((client) => client.query('set transaction isolation level serializable'));
  });

  test('does not repeat a write whose connection was lost before the answer', async () => {
    const line = await TcpProxy.open(() => server);
    const pool = new pg.Pool({ ...pair.from.options, port: line.port });
    const distant = new ReadWriteRouter({ servers: [pool] });
    let calls = 0;
    const unknown = distant.write(async (client) => {
      calls++;
      await add(5)(client);
      line.refuse();
      line.hangUp();
    });
    await expect(unknown).rejects.toMatchObject({ code: 'ERR_DATABASE', outcome: 'unknown' });
    expect(calls).toBe(1);
    await expect(distant.write(add(5))).rejects.toMatchObject({ outcome: 'not-applied' });
    line.accept();
    await distant.write(add(6));
    await pool.end();
    line.close();
  });

  test('refuses what it does not know, by name', async () => {
    const create = (options: object) => () =>
      new ReadWriteRouter({ servers: [pair.from], ...options });
    expect(create({ servers: [] })).toThrow('servers is a list; accepted: a list of pools');
    expect(create({ servers: [pair.from, {}] })).toThrow('servers[1]');
    expect(create({ replicas: [] })).toThrow("'replicas'");
    await expect(router.read(count, { token: '0/16B3748' })).rejects.toThrow('read: token');
    const session = { databaseToken: 'x' };
    await expect(router.write(count, { session })).rejects.toThrow('write: session');
    expect(session).toEqual({ databaseToken: 'x' });
  });
});
