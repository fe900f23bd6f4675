// Databases that were made from dumps, and tables that were replaced in the target.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fromPg, sourceReaders, syncTwoWay } from 'coxswain/databases';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { startNewPostgres } from '../../examples/15-databases/local/postgres-process.ts';
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';
import { systemClock } from '../../src/host/index.ts';
import { hasty } from '../support/databases/hasty-clock.ts';
import { server } from '../support/databases/pair.ts';
import { countInstalled, has, KINDS, type Place, usePlaces } from '../support/databases/places.ts';

const programs = findPrograms();
if (programs === undefined) console.warn('Tests of dumps are skipped: there is no pg_dump');

const { open, streams } = usePlaces('dumps');

function runPostgres(
  program: string,
  name: string,
  flags: string[],
  input = '',
  port = server.port,
) {
  const address = ['-h', server.host, '-p', String(port), '-U', server.user, '-d', name];
  return String(
    execFileSync(join(programs, program), [...address, ...flags], { input, stdio: 'pipe' }),
  );
}
const dump = ({ name }: Place, ...flags: string[]) => runPostgres('pg_dump', name, flags);
const load = (name: string, text: string, port?: number) =>
  runPostgres('psql', name, ['-qX1', '-v', 'ON_ERROR_STOP=1'], text, port);

async function copySchema(from: Place): Promise<Place> {
  const copy = await open(from.kind);
  if (from.kind === 'postgres') load(copy.name, dump(from, '--schema-only'));
  else if (from.kind === 'sqlite') {
    const schema = "select sql from sqlite_schema where name not like 'sqlite%'";
    await copy.run((await from.rows(schema)).join(';'));
  } else {
    const triggers =
      'select trigger_name from information_schema.triggers where trigger_schema = database()';
    for (const table of await from.rows('show tables'))
      await copy.run(`create table ${table} like ${from.name}.${table}`);
    for (const name of await from.rows(triggers)) {
      await copy.run(String(await from.rows(`show create trigger ${name}`)).split('|')[2]);
    }
  }
  return copy;
}

const TABLE = 'create table t (id int primary key)';
const WIDER = 'create table t (id int primary key, note varchar(9))';
const FILLED = `${TABLE}; insert into t values (1), (2)`;
const named = { name: 'shop', createTables: true, clock: hasty };

describe.each(KINDS.filter((kind) => has('postgres', kind) && programs))('in %s', (kind) => {
  test('a dump of the schema feeds a new stream, and never empties an old target', async () => {
    const [from, to] = [await open(kind, FILLED), await open('postgres')];
    await (await streams.start(from, to, ['t'], named)).close();
    const copy = await copySchema(from);
    await copy.run('insert into t values (7)');
    const refusal = {
      code: 'ERR_COMPACTED',
      message: expect.stringContaining('another database'),
    };
    await expect(streams.start(copy, to, ['t'], named)).rejects.toMatchObject(refusal);
    const other = await open('postgres');
    const sync = await streams.start(copy, other, ['t'], named);
    await copy.run('insert into t values (8)');
    await sync.caughtUp();
    await expect(streams.start(copy, to, ['t'], named)).rejects.toMatchObject(refusal);
    expect([await to.rows('select id from t'), await other.rows('select id from t')]).toEqual([
      ['1', '2'],
      ['7', '8'],
    ]);
  });

  test('sourceReaders cleans a dump of the schema, and leaves the original alone', async () => {
    const from = await open(kind, FILLED);
    await streams.start(from, await open('postgres'), ['t'], named);
    const [copy, before] = [await copySchema(from), await countInstalled(from)];
    expect(await countInstalled(copy)).toBe(before);
    await sourceReaders(copy.database, { remove: 'all' });
    expect([await countInstalled(copy), await countInstalled(from)]).toEqual([0, before]);
  });

  test.each([
    ['runs', 'the same', `${TABLE}; insert into t values (9)`],
    ['is closed', 'the same', `${TABLE}; insert into t values (9)`],
    ['runs', 'another', `${WIDER}; insert into t (id) values (9)`],
    ['is closed', 'another', `${WIDER}; insert into t (id) values (9)`],
  ])(
    'while the stream %s, a target table that is replaced by one of %s definition is copied again',
    async (state, _, creation) => {
      const [from, to] = [await open('postgres', FILLED), await open(kind, TABLE)];
      let sync = await streams.start(from, to, ['t'], { clock: hasty });
      if (state !== 'runs') await sync.close();
      await to.run(`drop table t; ${creation}`);
      await from.run('insert into t values (3)');
      if (state !== 'runs') sync = await streams.start(from, to, ['t']);
      await sync.caughtUp();
      expect(await to.rows('select id from t')).toEqual(['1', '2', '3']);
      expect(streams.warnings.join()).toContain('was replaced or rebuilt, and is copied again');
      await sync.uninstall();
      expect(await countInstalled(to)).toBe(0);
    },
  );

  test('a new table of another definition gets the rows of both its sources', async () => {
    const to = await open(kind, TABLE);
    const sources = [
      await open('postgres', FILLED),
      await open('postgres', `${TABLE}; insert into t values (7)`),
    ];
    const startAll = async () => {
      for (const [at, from] of sources.entries()) {
        await (await streams.start(from, to, ['t'], { name: `s${at}`, deletes: 'keep' })).close();
      }
    };
    await startAll();
    await to.run(`drop table t; ${WIDER}`);
    await startAll();
    expect(await to.rows('select id from t')).toEqual(['1', '2', '7']);
  });

  test('a stream whose target was wiped leaves no second reader', async () => {
    const [from, to] = [await open(kind, FILLED), await open('postgres')];
    const sync = await streams.start(from, to, ['t'], { ...named, capture: 'triggers' });
    await to.run('drop schema coxswain cascade; drop table t');
    await sync.caughtUp();
    expect(await to.rows('select id from t')).toEqual(['1', '2']);
    expect(await sourceReaders(from.database)).toHaveLength(1);
  });
});

test.each([
  ['more', '(7), (8), (9)', ['1', '7', '8', '9']],
  ['fewer', '(7)', ['1', '7']],
])('a running stream notices a restored SQLite source with %s changes', async (_, added, ids) => {
  const table = 'create table t (id integer primary key)';
  const from = await open('sqlite', `${table}; insert into t values (1)`);
  const to = await open('sqlite', table);
  const sync = await streams.start(from, to, ['t'], { onLost: 'resync' });
  await from.run(`create temp table saved as select * from coxswain_change;
    insert into t values (2), (3)`);
  await sync.caughtUp();
  // Time passes before a restore, so the change records that follow it have later times.
  await from.run(`delete from t where id > 1; delete from coxswain_change;
    update sqlite_sequence set seq = (select max(id) from saved);
    insert into coxswain_change select * from saved; insert into t values ${added};
    update coxswain_change set at = at + 1e-5 where id not in (select id from saved)`);
  await sync.caughtUp();
  expect(await to.rows('select id from t')).toEqual(ids);
});

describe.skipIf(!has('postgres') || programs === undefined)('PostgreSQL', () => {
  test('copies a replaced target table within ten seconds, although nobody waits', async () => {
    const [from, to] = [await open('postgres', FILLED), await open('postgres', TABLE)];
    let now = 0;
    await streams.start(from, to, ['t'], { clock: { ...systemClock, now: () => now }, pollMs: 5 });
    await to.run(`drop table t; ${TABLE}`);
    now = 9000;
    await expect.poll(() => to.rows('select id from t'), { timeout: 30_000 }).toEqual(['1', '2']);
  });

  test('refills a target that was restored to the time of an earlier process', async () => {
    const [from, to] = [await open('postgres', FILLED), await open('postgres')];
    await (await streams.start(from, to, ['t'], named)).close();
    const saved = dump(to, '--clean');
    await from.run('insert into t values (3)');
    const sync = await streams.start(from, to, ['t'], named);
    load(to.name, saved);
    await sync.caughtUp();
    expect(await to.rows('select id from t')).toEqual(['1', '2', '3']);
  });

  test('stops at a source from a dump of the last seconds, at every start', async () => {
    const [from, to] = [await open('postgres', FILLED), await open('postgres')];
    const options = { ...named, clock: systemClock };
    const sync = await streams.start(from, to, ['t'], options);
    const saved = dump(from, '--clean');
    await from.run('insert into t values (3)');
    await sync.caughtUp();
    await sync.close();
    load(from.name, saved);
    for (const _ of [1, 2]) {
      await expect(streams.start(from, to, ['t'], options)).rejects.toThrow("onLost: 'resync'");
    }
    expect(await to.rows('select id from t')).toEqual(['1', '2', '3']);
    await streams.start(from, to, ['t'], { ...options, onLost: 'resync' });
    expect(await to.rows('select id from t')).toEqual(['1', '2']);
    expect(await sourceReaders(from.database)).toHaveLength(1);
  });

  test('two-way tables lose no row to a primary from a dump of the schema', async () => {
    const [primary, secondary] = [await open('postgres', FILLED), await open('postgres', TABLE)];
    const logger = { debug() {}, info() {}, error() {}, warn() {} };
    const exchange = async () => {
      const databases = { primary: primary.database, secondary: secondary.database };
      const options = { tables: ['t'], conflicts: 'primaryWins', logger };
      await using sync = await syncTwoWay({ ...databases, ...options });
      await sync.caughtUp();
    };
    await exchange();
    load(primary.name, dump(primary, '--clean', '--schema-only'));
    await exchange();
    expect(await secondary.rows('select id from t')).toEqual(['1', '2']);
  });

  test('replays no record of another server, whose transactions have larger ids', async () => {
    const [from, to] = [await open('postgres', FILLED), await open('postgres')];
    await (await streams.start(from, to, ['t'], named)).close();
    const fresh = await startNewPostgres(programs);
    const pool = new pg.Pool({ host: '127.0.0.1', port: fresh.port, user: 'postgres' });
    onTestFinished(() => pool.end().then(fresh.stop));
    await pool.query('select');
    await from.run('truncate t; insert into t values (5)');
    load('postgres', dump(from, '--no-owner'), fresh.port);
    // As if the other server had been 300 transactions ahead.
    const ahead = '(pg_current_xact_id()::text::bigint + 300)::text::xid8';
    await pool.query(
      `update coxswain.change set xid = ${ahead}; update coxswain.source set pruned = ${ahead}`,
    );
    const sync = await streams.start({ database: fromPg(pool) }, to, ['t'], {
      ...named,
      install: false,
      onLost: 'resync',
    });
    await pool.query('delete from coxswain.change where key is not null');
    await pool.query(
      'do $$ begin for n in 1..400 loop perform pg_current_xact_id(); commit; end loop; end $$',
    );
    await sync.caughtUp();
    expect([await to.rows('select id from t'), sync.status().errorCount]).toEqual([['5'], 0]);
  });

  test.each([
    { first: 2, step: 2, lost: 2, next: 6 },
    { first: -2, step: -2, lost: 2, next: -6 },
    { first: 2, step: 2, lost: 0, next: 2 },
  ])(
    'continues a restored two-way sequence at $next after losing $lost rows, and warns',
    async ({ first, lost, next, step }) => {
      const schema = (start: number) => `create table t (
      id int generated by default as identity (start ${start} increment ${step}) primary key)`;
      const [one, other] = [
        await open('postgres', schema(first / 2)),
        await open('postgres', schema(first)),
      ];
      const warnings: string[] = [];
      const logger = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
      const exchange = async () => {
        const databases = { primary: one.database, secondary: other.database };
        await using sync = await syncTwoWay({
          ...databases,
          tables: ['t'],
          conflicts: 'newerWins',
          logger,
        });
        await sync.caughtUp();
      };
      const insert = 'insert into t default values;';
      await exchange();
      const saved = dump(other, '--clean');
      await one.run(insert.repeat(9));
      await other.run(insert.repeat(lost));
      await exchange();
      expect(warnings).toEqual([]);
      load(other.name, saved);
      await exchange();
      expect(warnings.filter((text) => text.includes('may have reused ids'))).toEqual([
        expect.stringContaining(other.name),
      ]);
      expect(await other.rows('insert into t default values returning id')).toEqual([`${next}`]);
    },
  );
});

describe.skipIf(!has('postgres') || programs === undefined)('with a role for the stream', () => {
  /** The table `t` belongs to one role, and the stream has another one. */
  async function openOwned(statements: string) {
    const place = await open('postgres', statements);
    const [{ name: owner }, stream] = [await place.addRole(), await place.addRole()];
    await place.run(`alter table t owner to ${owner}; grant all on t to ${stream.name};
      grant create on database ${place.name} to ${stream.name}`);
    return { ...place, owner, database: stream.database, stream: stream.name };
  }

  test('the owner dumps only as a member of that role, also after a cutover', async () => {
    const [from, to] = [await openOwned(FILLED), await openOwned(TABLE)];
    const dumpOf = (place) => dump(place, '-U', place.owner);
    const sync = await streams.start(from, to, ['t']);
    for (const place of [from, to]) {
      expect(() => dumpOf(place)).toThrow('permission denied');
      await place.run(`grant ${place.stream} to ${place.owner}`);
    }
    expect(dumpOf(from)).toContain('COPY coxswain.change');
    await sync.cutOver({ quietMs: 0 });
    await sync.uninstall();
    expect(dumpOf(to)).toContain('coxswain cut over');
  });
});
