// What the user of an old MariaDB table is told, without having passed a logger.
import { expect, onTestFinished, test, vi } from 'vitest';
import { createStreams, has, openPlace } from '../support/databases/places.ts';

test.skipIf(!has('mysql', 'postgres'))('MyISAM, NUL and zero dates are named', async () => {
  const from = await openPlace('mysql', 'warnings_from');
  const to = await openPlace('postgres', 'warnings_to');
  const streams = createStreams();
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(async () => {
    write.mockRestore();
    await streams.end();
    await Promise.all([from.close(), to.close()]);
  });
  await from.run(`create table codes (id int primary key, t text, d date not null) engine = MyISAM;
    insert into codes values (1, x'6100', '2020-01-01'), (2, 'a', '0000-00-00')`);
  await to.run('create table codes (id int primary key, t text, d date not null)');
  const refusal =
    'accept that with the option copyEveryMs, or run this: alter table `codes` engine';
  await expect(streams.start(from, to, ['codes'], { capture: 'triggers' })).rejects.toThrow(
    refusal,
  );
  const options = { capture: 'triggers', logger: undefined, copyEveryMs: 86_400_000 };
  const sync = await streams.start(from, to, ['codes'], options);
  const reason = expect.stringContaining('table codes uses MyISAM');
  expect(sync.status().blindSpots).toEqual([{ table: 'codes', reason }]);
  expect(write.mock.calls).toEqual([
    [expect.stringContaining('column d of table codes has zero dates')],
    [expect.stringContaining('2 rows are rejected')],
  ]);
  expect((await sync.rejected()).map(({ message }) => message).sort()).toEqual([
    expect.stringContaining('column d has a zero date'),
    expect.stringContaining('column t has a NUL character'),
  ]);
});
