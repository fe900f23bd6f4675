// Runs every bench for a moment, in a copy of the repository so that the build of the copy is what
// is measured. Only the shape of what is printed is looked at: a number here means nothing.
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Outcome, REPOSITORY, run, runTool } from '../support/gates/temp-package.ts';

interface Table {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | { readonly text: string })[])[];
  readonly notes: readonly string[];
}

interface Output {
  readonly options: { readonly rounds: number; readonly smoke: boolean };
  readonly reports: Readonly<Record<string, { readonly tables: readonly Table[] }>>;
}

const folder = mkdtempSync(join(tmpdir(), 'coxswain-bench-'));
let outcome: Outcome;
let output: Output;

beforeAll(async () => {
  const copied = readdirSync(REPOSITORY).filter((name) => /\.json$|^(src|bench|tools)$/.test(name));
  // The build bundles one example, and the on-disk bench runs the machine of another.
  copied.push('examples');
  const drivers = 'test/databases/node_modules';
  for (const name of copied) {
    cpSync(join(REPOSITORY, name), join(folder, name), { recursive: true });
  }
  // The databases bench starts its servers with these.
  const helpers = 'test/support/databases';
  cpSync(join(REPOSITORY, helpers), join(folder, helpers), { recursive: true });
  symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'));
  mkdirSync(join(folder, 'test/databases'));
  symlinkSync(join(REPOSITORY, drivers), join(folder, drivers));
  const args = ['run', '-s', 'bench', '--', '--smoke', '--json', 'bench.json'];
  outcome = await run('npm', args, folder);
  if (outcome.code !== 0) throw new Error(outcome.output);
  output = JSON.parse(readFileSync(join(folder, 'bench.json'), 'utf8'));
}, 1_800_000);

afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The cells of one column, in the order of the rows. */
function column({ columns, rows }: Table, name: string): readonly string[] {
  const at = columns.indexOf(name);
  return rows.map((row) => {
    const cell = row[at] ?? '';
    return typeof cell === 'string' ? cell : cell.text;
  });
}

function tablesOf(name: string): readonly Table[] {
  return output.reports[name]?.tables ?? [];
}

describe('npm run bench -- --smoke', () => {
  it('runs every bench on the build, and says that its numbers mean nothing', () => {
    expect(outcome).toMatchObject({ code: 0 });
    expect(outcome.output).toMatch(
      /^node v.* as built in dist .* smoke: the numbers mean nothing$/m,
    );
    const names = ['memory', 'reads', 'snapshots', 'store', 'sync'];
    const services = ['reconcile', 'locks', 'registry', 'databases', 'monitor'];
    expect(Object.keys(output.reports)).toEqual([
      'keys',
      'clients',
      ...names,
      ...services,
      'machines',
      'transfers',
      'service',
      'cluster',
      'failover',
      'overload',
      'restart',
      'shared',
    ]);
    expect(output.options).toMatchObject({ smoke: true, rounds: 1 });
  });

  it('has every kind of call on keys at the leader, and sets and gets at a follower', () => {
    const [calls, state] = tablesOf('keys');
    const places = column(calls, 'at');
    expect(new Set(column(calls, 'call').map((call, at) => `${call}: ${places[at]}`))).toEqual(
      new Set([
        ...['set, cold', 'set', 'conditional set', 'get'].map((call) => `${call}: leader`),
        ...['set', 'get'].map((call) => `${call}: follower`),
      ]),
    );
    expect(calls.notes).toContain('a smoke run is without etcd');
    expect(column(state, 'figure')).not.toContain('–');
  });

  it('has sets and gets through a client, and a change that many clients watch', () => {
    const [rates, times, footprint, watches, lives] = tablesOf('clients');
    expect(column(rates, 'row')).toEqual([
      'set, 1 in flight, first 4 s',
      ...['set', 'get'].flatMap((call) => [`${call}, 1 in flight`, `${call}, 64 in flight`]),
      'set, 64 in flight, 2 kB',
    ]);
    expect(column(times, 'row')).toEqual(column(rates, 'row'));
    expect(column(footprint, 'row')).toHaveLength(7);
    expect(column(watches, 'clients')).toEqual(['10']);
    expect(column(lives, 'listed')).toEqual(['10']);
  });

  it('has a memory table for each way in and codec, with every number in flight', () => {
    const closed = tablesOf('memory').slice(0, -1);
    expect(closed.map(({ title }) => title)).toEqual([
      'memory, in one process: no cluster, a promise each, raw; closed loop',
      'memory, in one process: 3 nodes, by the leader, raw; closed loop',
      'memory, in one process: 3 nodes, by the leader, msgpackr; closed loop',
      'memory, in one process: 3 nodes, by a follower, raw; closed loop',
      'memory, in one process: 3 nodes, by a follower, msgpackr; closed loop',
    ]);
    for (const table of closed) {
      expect(column(table, 'in flight')).toEqual(['1', '4', '16', '64', '256', '1024', '4096']);
      expect(new Set(column(table, 'durability'))).toEqual(new Set(['none']));
      // On a busy machine a moment may be too short for any answer.
      expect(column(table, '× one')[0]).toMatch(/^(1\.00|–)$/);
    }
  });

  it('has one row of a fixed arrival rate', () => {
    const open = tablesOf('memory').at(-1);
    expect(open?.title).toMatch(/^memory: open loop at half the measured peak/);
    expect(open?.rows).toHaveLength(1);
  });

  it('has a table of reads for each way in and level, with every number in flight', () => {
    const tables = tablesOf('reads');
    expect(tables.map(({ title }) => title)).toEqual(
      ['leader', 'follower'].flatMap((target) =>
        ['linearizable', 'lease', 'at most 500 ms stale', 'local'].map(
          (level) => `reads, in one process: 3 nodes, at a ${target}, ${level}; closed loop`,
        ),
      ),
    );
    for (const table of tables) {
      expect(column(table, 'in flight')).toEqual(['1', '16', '256', '4096']);
    }
  });

  it('has snapshots more and less often, and larger, beside none', () => {
    const [table] = tablesOf('snapshots');
    expect(table && column(table, 'a snapshot')[0]).toBe('never');
    expect(table?.rows).toHaveLength(4);
  });

  it('has the bytes of an incremental snapshot, which are at most 5 % of a whole one', () => {
    const [, table] = tablesOf('snapshots');
    expect(Number(table && column(table, '%')[0])).toBeLessThanOrEqual(5);
  });

  it('has a log on disk beside a file and LevelDB, with one entry a write and more', () => {
    expect(tablesOf('store').map(({ title }) => title)).toEqual(
      [1, 16, 256, 1024].map((n) => `store: ${n} entries a write, one durable write after another`),
    );
    for (const table of tablesOf('store')) expect(table.rows).toHaveLength(5);
  });

  it('copies keys to a second site, in memory and on disk, and writes nothing for no news', () => {
    const tables = tablesOf('sync').slice(0, 2);
    expect(tables.map(({ title }) => title)).toEqual([
      'sync: 20 keys in memory',
      'sync: 20 keys on disk, through HTTP on loopback',
    ]);
    for (const table of tables) {
      expect(column(table, 'work')).toEqual([
        'a set, without a second site',
        'first copy, a key',
        '10 changes, each',
        'as many, written before',
        'one change alone',
        'nothing new, a request',
      ]);
      expect(table.notes).toContain('asking for nothing new wrote 0 times');
      expect(table.notes).toContain('a smoke run is without PouchDB');
    }
  });

  it('has three and five sites in each layout, and counts a copy for every other site', () => {
    const tables = tablesOf('sync').slice(2, 4);
    expect(tables.map(({ title }) => title)).toEqual([
      'sync: several sites in memory',
      'sync: several sites on disk, through HTTP on loopback',
    ]);
    for (const table of tables) {
      expect(column(table, 'layout')).toEqual(
        [3, 5].flatMap((sites) => ['star', 'ring', 'mesh'].map((name) => `${name} of ${sites}`)),
      );
      const ideal = column(table, 'ideal').map(Number);
      expect(ideal).toEqual([2, 2, 2, 4, 4, 4]);
      for (const [at, sent] of column(table, 'sent').entries()) {
        expect(Number(sent.replace('▼ ', ''))).toBeGreaterThanOrEqual(Number(ideal[at]));
      }
    }
  });

  it('has the registry at rest, and a change that many views want to know', () => {
    const [table] = tablesOf('registry');
    expect(table && column(table, 'at most')).toEqual(['5', '50']);
  });

  it('has calls of a defined machine through openCluster, at the leader and at a follower', () => {
    const [table] = tablesOf('machines');
    expect(table && column(table, 'at')).toEqual(['leader', 'leader', 'follower', 'follower']);
    expect(table && column(table, 'in flight')).toEqual(['64', '1', '64', '1']);
  });

  it('has the time until the last watcher of a query has a change', () => {
    const table = tablesOf('machines').find(({ title }) => title.includes('last watcher'));
    expect(table && column(table, 'at most')).toEqual(['250']);
  });

  it('has a LargeMap that three processes save under load', () => {
    const table = tablesOf('machines').find(({ columns }) => columns.includes('peak MB'));
    expect(table && column(table, 'in a')).toEqual(['LargeMap']);
  });

  it('has timers that are pending, and timers that are due at once', () => {
    const table = tablesOf('machines').find(({ columns }) => columns.includes('timers'));
    expect(table && column(table, 'at most')).toEqual(['1.5', '100']);
  });

  it('has a busy cluster with monitoring and without', () => {
    const [table] = tablesOf('monitor');
    expect(table && column(table, 'monitoring')).toEqual(['off', 'on']);
    expect(table && column(table, 'windows')).toEqual(['1', '2']);
  });

  it('has tables that follow others, beside a subscription of PostgreSQL', () => {
    const [catchingUp, delays, verified, busy, costs] = tablesOf('databases');
    if (delays === undefined) {
      expect(catchingUp?.notes).toEqual(['PostgreSQL is not installed here: there is no initdb']);
      return;
    }
    const own = ['triggers', 'notify', 'timestamps'].map((how) => `syncTables, ${how}`);
    const followers = ['create subscription', ...own];
    expect(catchingUp && column(catchingUp, 'by')).toEqual(
      [followers, followers, followers].flat(),
    );
    expect(catchingUp && column(catchingUp, '× subscription')[0]).toBe('1.00');
    expect(column(delays, 'by')).toEqual(followers);
    expect(verified && column(verified, 'work')).toEqual(['first copy', 'sync.verify()']);
    expect(column(busy, 'target')).toEqual(['without foreign keys', 'with foreign keys']);
    expect(column(costs, 'update').slice(0, 2)).toEqual(['single', 'bulk']);
    for (const delay of column(delays, 'median ms')) expect(Number(delay)).toBeGreaterThan(0);
  });

  it('has three processes, told by their leader and over a socket, and says who is missing', () => {
    const tables = tablesOf('cluster');
    expect(tables.map(({ title }) => title)).toEqual([
      "cluster: 3 processes on loopback TCP, commands from the leader's own process; closed loop",
      'cluster: 3 processes on loopback TCP, commands from a client over a socket; closed loop',
    ]);
    for (const table of tables) {
      const inFlight = ['1', '64', '256', '1024', '4096'];
      const contenders = table.rows.length / inFlight.length;
      expect(column(table, 'in flight')).toEqual(Array(contenders).fill(inFlight).flat());
      expect(table.notes).toContain('a smoke run is without hashicorp/raft and etcd');
    }
  });

  it('sends bytes and objects to three processes, beside some that only copy and write', () => {
    const [leader, socket] = tablesOf('cluster').map((table) => {
      const clusters = column(table, 'cluster');
      return new Set(column(table, 'payload').map((payload, at) => `${clusters[at]}: ${payload}`));
    });
    const own = ['coxswain, FileStorage: 100 B', 'coxswain, LevelStorage: 100 B, objects'];
    expect([...(leader ?? [])]).toEqual([...own, 'ceiling: 100 B']);
    expect([...(socket ?? [])]).toEqual(own);
  });

  it('kills the leader of three processes, and waits until the next one answers', () => {
    const [table] = tablesOf('failover');
    expect(table && column(table, 'times')).toEqual(['1']);
    expect(table && column(table, 'worker p50')[0]).toMatch(/^\d/);
    expect(table && column(table, 'failed writes')).toEqual(['0']);
  });

  it('prints every row of every table, aligned', () => {
    const lines = outcome.output.split('\n');
    for (const { title, columns, rows } of Object.values(output.reports).flatMap((r) => r.tables)) {
      const start = lines.indexOf(title);
      const [head = '', rule = ''] = lines.slice(start + 1, start + 3);
      expect(head.trim().split(/ {2,}/)).toEqual(columns);
      expect(rule).toBe('-'.repeat(head.length));
      for (const line of lines.slice(start + 3, start + 3 + rows.length)) {
        expect(line.trim().split(/ {2,}/)).toHaveLength(columns.length);
      }
    }
  });

  it('refuses a bench that there is not', async () => {
    const args = ['bench/main.ts', '--smoke', 'nothing'];
    const { code, output: text } = await runTool('tsx', args, folder);
    expect(code).toBe(2);
    expect(text).toMatch(/there is no bench 'nothing'\nusage: npm run bench/);
  });
});

it('npm run bench -- on-disk --smoke measures two database sizes and a new member', async () => {
  const args = ['bench/main.ts', 'on-disk', '--smoke', '--json', 'on-disk.json'];
  expect(await run('npx', ['tsx', ...args], folder)).toMatchObject({ code: 0 });
  const { reports }: Output = JSON.parse(readFileSync(join(folder, 'on-disk.json'), 'utf8'));
  const [sizes, catchUp] = reports['on-disk'].tables;
  expect(sizes.rows).toHaveLength(2);
  expect(column(catchUp, 'member')).toEqual(['leader', 'new']);
}, 300_000);

it('npm run bench -- pauses times each event, with as many rows as --rows says', async () => {
  const args = ['bench/main.ts', 'pauses', '--smoke', '--rows', '300', '--json', 'pauses.json'];
  expect(await run('npx', ['tsx', ...args], folder)).toMatchObject({ code: 0 });
  const { reports }: Output = JSON.parse(readFileSync(join(folder, 'pauses.json'), 'utf8'));
  expect(reports.pauses.tables.map(({ rows, title }) => [title, rows.length])).toEqual([
    ['pauses: 300 flat rows in a Map', 4],
    ['pauses: 300 flat rows in a LargeMap', 7],
  ]);
}, 300_000);

it('npm run bench -- devices measures one till, idle tills and a hub', async () => {
  const args = ['bench/main.ts', 'devices', '--smoke', '--json', 'devices.json'];
  expect(await run('npx', ['tsx', ...args], folder)).toMatchObject({ code: 0 });
  const { reports }: Output = JSON.parse(readFileSync(join(folder, 'devices.json'), 'utf8'));
  const [till, used, idle, hub] = reports.devices.tables;
  expect(column(used, 'work')).toContain('start, all edited');
  expect(new Set(column(till, 'work')).size).toBe(4);
  expect(idle.rows).toHaveLength(2);
  expect(column(hub, 'cost')).toContain('bytes for one order');
}, 300_000);

it('npm run bench -- walks starts steps --smoke compares each case on two builds', async () => {
  const args = ['walks', 'starts', 'steps', '--smoke', '--checkout', '.', '--json', 'cases.json'];
  expect(await run('npx', ['tsx', 'bench/main.ts', ...args], folder)).toMatchObject({ code: 0 });
  const { reports }: Output = JSON.parse(readFileSync(join(folder, 'cases.json'), 'utf8'));
  const tables = Object.values(reports).flatMap((report) => report.tables);
  expect(tables.map(({ rows }) => rows.length)).toEqual([9, 7, 4]);
  for (const table of tables) expect(table.rows.flat()).not.toContain('–');
}, 300_000);
