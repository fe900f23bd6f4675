// Jest runs a test in a realm of its own, whose Map, Error and Object are not those of Node.js.
import { mkdtempSync, readFileSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { openCluster } from 'coxswain/cluster';
import { resolvers } from 'coxswain/conflicts';
import { resolverSuite } from 'coxswain/testkit';
import { exercise } from './exercise.js';
import { startJobs } from './jobs.js';
import { Tickets } from './machines.js';

const PATIENCE_MS = 60_000;
const machines = { tickets: Tickets };
const { exports: subpaths } = JSON.parse(readFileSync('node_modules/coxswain/package.json'));
const entryPoints = Object.keys(subpaths)
  .filter((subpath) => !subpath.endsWith('.json'))
  // The provider needs an optional package, which this project lacks.
  .filter((subpath) => subpath !== './openfeature')
  .map((subpath) => `coxswain${subpath.slice(1)}`);

test.each(entryPoints)(
  '%s can be loaded',
  async (name) => expect(Object.keys(await import(name))).not.toEqual([]),
  PATIENCE_MS,
);

test(
  'a member on disk writes, watches, locks and runs a job, also after a restart',
  async () => {
    const data = mkdtempSync('data-');
    for (const ticket of [1, 2]) {
      const cluster = await openCluster({ data, machines });
      startJobs(cluster);
      const seen = await exercise(cluster).finally(() => cluster.close());
      expect(seen).toMatchObject({ ticket, watched: ticket, count: ticket, owner: 'ada' });
    }
  },
  PATIENCE_MS,
);

test(
  "a machine keeps values from the realm of Node.js, and answers with those of the test's",
  async () => {
    const own = {
      map: new Map([[1n, new Set(['a'])]]),
      at: new Date(5),
      list: [Float64Array.of(1.5)],
    };
    const cluster = await openCluster({ data: ':memory:', machines });
    try {
      for (const owner of [own, deserialize(serialize(own))]) {
        const { ticket } = await cluster.machines.tickets.next(owner);
        expect(await cluster.machines.tickets.owner(ticket)).toStrictEqual(own);
      }
    } finally {
      await cluster.close();
    }
  },
  PATIENCE_MS,
);

test(
  'a member with another site loads the code for sites',
  async () => {
    const sites = { site: 'eu', peers: 'us', replicate: 'shop', peerSecret: 's'.repeat(32) };
    const cluster = await openCluster({ data: ':memory:', ...sites });
    await cluster.close();
    expect(cluster.sync).toBeDefined();
  },
  PATIENCE_MS,
);

describe('a resolver that merges', () => {
  const onOverlap = resolvers.lastWriterWins();
  const cases = resolverSuite(() => resolvers.threeWayJson({ onOverlap }), { converges: true });
  for (const { name, run } of cases) test(name, run, PATIENCE_MS);
});
