// The name of a test file says where it runs. CONTRIBUTING.md has the table of suffixes.
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

const named = (suffix: string) => `test/**/*.${suffix}.test.ts`;

/** Files that `npm test` leaves to another command. */
const NOT_QUICK = ['slow', 'e2e', 'long'].map(named);

/** Tests that need a process of their own, because they replace modules or run examples. */
const ALONE = [named('alone'), 'test/examples/*.test.ts'];

const DATABASES = 'test/databases/**/*.test.ts';

/** Finds or starts PostgreSQL, MariaDB and Redis. */
const SERVERS = { globalSetup: 'test/databases/server.ts' };

/** Files run one after another in the same process, which loads the sources only once. */
const SHARED = { isolate: false };

const LONG = { ...SERVERS, testTimeout: 600_000 };

/** Only the search draws a fresh seed. See test/support/seed.ts. */
const SEARCH = {
  ...LONG,
  env: { LONG: 'yes', TEST_SEED: process.env['TEST_SEED'] ?? String(Date.now() % 2 ** 31) },
};

const PROJECTS = {
  // npm test
  shared: {
    ...SHARED,
    include: ['test/**/*.test.ts'],
    exclude: [...NOT_QUICK, ...ALONE, DATABASES],
  },
  alone: { include: ALONE, exclude: NOT_QUICK },
  databases: { ...SHARED, ...SERVERS, include: [DATABASES], exclude: [...NOT_QUICK, ...ALONE] },
  // npm run test:slow
  slow: { ...SHARED, ...SERVERS, include: [named('slow')] },
  // npm run test:e2e
  e2e: { ...LONG, include: [named('e2e')] },
  // npm run search
  long: { ...SEARCH, include: [named('long')] },
  random: { ...SEARCH, include: [named('random'), named('random.*')] },
};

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
    projects: Object.entries(PROJECTS).map(([name, test]) => ({
      extends: true,
      test: { name, ...test },
    })),
    setupFiles: 'test/support/seed-setup.ts',
    // One core less than there are would leave half of a small machine idle.
    maxWorkers: '100%',
    // Concurrent tests start processes, most of which wait for each other for a while.
    maxConcurrency: 2,
    testTimeout: 60_000,
    hookTimeout: 60_000,
    coverage: { include: ['src/**'], reporter: ['text-summary', 'json-summary'] },
  },
});
