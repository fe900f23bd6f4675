// `caughtUp` and `verify` confirm a target only if it is equal.
import { expect, onTestFinished, test } from 'vitest';
import { createStreams, has, KINDS, type Kind, openPlace } from '../support/databases/places.ts';

async function open(source: Kind, target: Kind) {
  const from = await openPlace(source, 'caught_from');
  const to = await openPlace(target, 'caught_to');
  const streams = createStreams();
  onTestFinished(async () => {
    await streams.close();
    await Promise.all([from.close(), to.close()]);
  });
  return { from, to, streams };
}

const incomplete = (text: string) => ({
  code: 'ERR_INCOMPLETE',
  message: expect.stringContaining(text),
});

for (const kind of KINDS) {
  test.skipIf(!has(kind))(`${kind}: a rejected row is logged, shown and retried`, async () => {
    const { from, streams, to } = await open(kind, kind);
    await from.run('create table t (id int primary key, n int)');
    await to.run('create table t (id int primary key, n int); create unique index one on t (n)');
    const sync = await streams.start(from, to, ['t']);
    await from.run('insert into t values (1, 5)');
    await sync.caughtUp();
    await from.run('insert into t values (2, 5)');
    for (const _ of [1, 2]) {
      await expect(sync.caughtUp()).rejects.toMatchObject(incomplete('t {"id":"2"}'));
    }
    expect(sync.status()).toMatchObject({ state: 'incomplete', rejected: 1 });
    expect(streams.warnings).toEqual([expect.stringContaining('1 row is rejected')]);
    expect(await sync.verify()).toMatchObject({ equal: false, rejected: 1 });
    await to.run(`drop index one${kind === 'mysql' ? ' on t' : ''}`);
    await sync.caughtUp();
    expect(sync.status()).toMatchObject({ state: 'running', reason: undefined });
    expect(await to.rows('select * from t')).toEqual(['1|5', '2|5']);
  });

  test.skipIf(!has(kind))(`${kind}: a skipped or new table is not equal`, async () => {
    const { from, streams, to } = await open(kind, kind);
    await from.run('create table t (id int primary key); create table keyless (n int)');
    const first = await streams.start(from, to, 'all', { createTables: true });
    await expect(first.caughtUp()).rejects.toMatchObject(incomplete('replicated: keyless.'));
    await first.close();
    const sync = await streams.start(from, to, 'all', { except: ['keyless'] });
    await sync.caughtUp();
    await from.run('create table later (id int primary key)');
    await expect(sync.caughtUp()).rejects.toMatchObject(incomplete('replicated: later.'));
    expect(await sync.verify()).toMatchObject({ equal: false, omitted: ['later'] });
    expect(await sync.verify({ tables: ['t'] })).toMatchObject({ equal: true });
  });
}

test.skipIf(!has('postgres'))('each blind spot of timestamps needs its option', async () => {
  const { from, streams, to } = await open('postgres', 'postgres');
  const role = await from.addRole();
  await from.run(`create table t (id int primary key, updated_at timestamp);
    grant select on t to ${role.name}`);
  const all = { sweepMs: 60_000, overlapMs: 1000, copyEveryMs: 86_400_000 };
  const start = (options: object) =>
    streams.start(role, to, ['t'], { capture: 'timestamps', createTables: true, ...options });
  const sync = await start(all);
  expect(sync.status().blindSpots).toHaveLength(4);
  await sync.close();
  for (const option of Object.keys(all)) {
    await expect(start({ ...all, [option]: undefined })).rejects.toThrow(`the option ${option}`);
  }
  const { message } = await start({ deletes: 'keep' }).catch((error) => error);
  await from.run(message.split('The statements are: ')[1]);
  await start({ deletes: 'keep' });
});

test.skipIf(!has('mysql'))('an account that cannot see a truncate needs sweepMs', async () => {
  const { from, streams, to } = await open('mysql', 'mysql');
  const role = await from.addRole();
  await from.run(
    `create table t (id int primary key); grant all on ${from.name}.* to ${role.name}`,
  );
  const start = (options: object) =>
    streams.start(role, to, ['t'], { capture: 'triggers', createTables: true, ...options });
  await expect(start({})).rejects.toThrow('the option sweepMs, or run this: grant process on *.*');
  const sync = await start({ sweepMs: 60_000 });
  expect(sync.status().blindSpots).toMatchObject([{ table: 't', acceptedBy: 'sweepMs' }]);
});
