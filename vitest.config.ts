import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

/** Tests that only `npm run search` runs: they take long, or try the checks themselves. */
const LONG = 'test/**/*.long.test.ts';

/** Files of several seconds each. `npm run test:slow` runs them, so that `npm test` stays short. */
const SLOW = readFileSync('test/slow-files.txt', 'utf8').trim().split('\n');

/** Tests that need a PostgreSQL server. */
const DATABASES = 'test/databases/**/*.test.ts';

/**
 * Tests that leave nothing behind in their process, and therefore can run one after another in the
 * same one. It loads the sources once, instead of once for each file. Tests that replace modules
 * are named `*.alone.test.ts`.
 */
const SHARED = [
  'chaos',
  'cluster',
  'contracts',
  'docs',
  'gates',
  'released',
  'scenarios',
  'sim',
  'unit',
].map((folder) => `test/${folder}/**/!(*.alone|*.long).test.ts`);

/** Random tests: `npm run search` gives them more seeds than `npm test` does. */
const RANDOM = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => join('test', name).replaceAll(sep, '/'))
  .filter((path) => /\/(how-many|versions\/runs)\.ts'/.test(readFileSync(path, 'utf8')));

/**
 * The slowest of them. `npm test` leaves them to `npm run search`. `npm run check` and the planted
 * bugs run them with few seeds.
 */
const SIMULATIONS = RANDOM.filter(
  (path) => /^test\/(sim|unit\/(testkit|sync))\//.test(path) && !/\.(long|alone)\./.test(path),
);

const source = (path: string) => fileURLToPath(new URL(`./src/${path}`, import.meta.url));

export default defineConfig({
  resolve: {
    alias: [
      { find: /^coxswain$/, replacement: source('index.ts') },
      {
        find: /^coxswain\/(carriers|client|cluster|config|conflicts|databases|file|http|inspector|kv|level|maintenance|monitor|raft|reconcile|services|sync|tcp|testkit|versions)$/,
        replacement: source('$1/index.ts'),
      },
    ],
  },
  test: {
    projects: [
      {
        extends: true,
        test: {
          name: 'shared',
          include: SHARED,
          exclude: [...SIMULATIONS, ...SLOW],
          isolate: false,
        },
      },
      {
        extends: true,
        test: { name: 'simulations', include: SIMULATIONS, isolate: false },
      },
      {
        extends: true,
        test: {
          name: 'alone',
          include: ['test/**/*.test.ts'],
          exclude: [LONG, DATABASES, ...SHARED],
        },
      },
      {
        extends: true,
        test: {
          name: 'databases',
          include: [DATABASES],
          exclude: [LONG, ...SLOW],
          isolate: false,
          globalSetup: 'test/databases/server.ts',
        },
      },
      {
        extends: true,
        test: {
          name: 'slow',
          include: SLOW,
          isolate: false,
          globalSetup: 'test/databases/server.ts',
        },
      },
      {
        extends: true,
        test: {
          name: 'long',
          include: [LONG, ...RANDOM],
          env: { LONG: 'yes' },
          testTimeout: 600_000,
          globalSetup: 'test/databases/server.ts',
        },
      },
    ],
    // One core less than there are would leave half of a small machine idle.
    maxWorkers: '100%',
    // Concurrent tests start processes, most of which wait for each other for a while.
    maxConcurrency: 2,
    testTimeout: 60_000,
    hookTimeout: 60_000,
    coverage: { include: ['src/**'], reporter: ['text-summary', 'json-summary'] },
  },
});
