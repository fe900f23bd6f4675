// The remedies for tables in docs/limits.md and docs/guide/backups.md, each with its fault.
import { join } from 'node:path';
import { syncTables } from 'coxswain/databases';
import { recover } from 'coxswain/maintenance';
import { afterEach, expect, test } from 'vitest';
import { createStreams, has, type Kind, openPlace } from '../support/databases/places.ts';
import { freeAddress, open, recordingLogger, tempFolder } from '../support/open-cluster/members.ts';

const streams = createStreams();
const places = [];
afterEach(async () => {
  await streams.close();
  await Promise.all(places.splice(0).map((place) => place.close()));
});

async function place(kind: Kind, statements: string) {
  places.push(await openPlace(kind, `remedies_${places.length}`));
  await places.at(-1).run(statements);
  return places.at(-1);
}

const TABLE = 'create table t (id int primary key)';
const idsIn = (each) => each.rows('select id from t');

test('after a restore, a stream goes on with a larger token', async () => {
  const [from, to] = [await place('sqlite', TABLE), await place('sqlite', TABLE)];
  const [root, address, { logger }] = [tempFolder(), await freeAddress(), recordingLogger()];
  const start = async (name: string) => {
    const cluster = await open({ name, data: join(root, name), members: `a=${address}` });
    await cluster.ready();
    return cluster;
  };
  /** Inserts a row, and replicates it under a new leader. Resolves with that leader's token. */
  async function replicate(name: string, id: number) {
    await from.run(`insert into t values (${id})`);
    await using cluster = await start(name);
    const databases = { from: from.database, to: to.database };
    await using sync = await syncTables({
      ...databases,
      tables: ['t'],
      start: false,
      logger,
    });
    const token = await new Promise((resolve) => {
      const work = (leadership) => {
        resolve(leadership.fencingToken);
        return sync.run(leadership);
      };
      cluster.node.whileLeader(work).catch(() => undefined);
    });
    const end = await sync.caughtUp().then(
      () => 'done',
      ({ code }) => code,
    );
    return { token, end };
  }
  const blue = await start('blue');
  await blue.node.backup(join(root, 'backup'));
  for (let count = 0; count < 50; count++) await blue.keys('shop').set('lost', count);
  await blue.close();
  const old = await replicate('blue', 1);
  await recover(join(root, 'backup'), join(root, 'green'), {
    cluster: 'green',
    id: 'a',
    address,
  });

  const restored = await replicate('green', 2);
  expect(restored.token).toBeGreaterThan(old.token);
  expect(restored.end).toBe('done');
  expect(await idsIn(to)).toEqual(['1', '2']);
});

test.skipIf(!has('postgres'))('with timestamps, a dump of the schema is a new source', async () => {
  const timed =
    'create table t (id int primary key, updated_at timestamptz not null default now())';
  const from = await place('postgres', `${timed}; insert into t values (1), (2)`);
  const [to, otherTarget] = [await place('postgres', timed), await place('postgres', timed)];
  const options = { name: 'shop', capture: 'timestamps', sweepMs: 3_600_000, pollMs: 5 } as const;
  await (await streams.start(from, to, ['t'], options)).close();
  // Such a stream installs nothing in its source, so a dump has only the table.
  const copy = await place('postgres', `${timed}; insert into t values (7)`);
  await expect(streams.start(copy, to, ['t'], options)).rejects.toThrow('another database');
  await streams.start(copy, otherTarget, ['t'], options);
  expect([await idsIn(to), await idsIn(otherTarget)]).toEqual([['1', '2'], ['7']]);
});
