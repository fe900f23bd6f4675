// The name of a test file says where it runs. CONTRIBUTING.md has the table of suffixes.
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { slowestFiles } from './tools/compile/slowest-files.ts';
import { compiledTests, twoCopies } from './tools/compile/vitest-plugins.ts';

// A stream refuses some pairs of times in another zone, so no test inherits that of its host.
process.env['TZ'] = 'UTC';

const named = (suffix: string) => `test/**/*.${suffix}.test.ts`;

/** Files that `npm test` leaves to another command. */
const NOT_QUICK = ['slow', 'e2e', 'long'].map(named);

/** Tests that need a process of their own, for example because they replace modules. */
const ALONE = [named('alone')];

const DATABASES = 'test/databases/**/*.test.ts';

/** The tests of rules that depend on the version of the keys. */
const VERSIONED_RULES = [
  'test/released/{first-rules.slow,kept-tables.slow,outbox,tracker.slow,transactional.slow}.test.ts',
  'test/cluster/{declared-shape,large-map-indexes,outbox-control}.slow.test.ts',
  'test/cluster/{dates-and-ids,idempotency}.slow.test.ts',
  'test/unit/machines/defined/{large-map-{indexes,ranges},nested-updates,outbox-revised}.test.ts',
];

const SECOND_COPY = 'test/cluster/second-copy.test.ts';

/** Finds or starts PostgreSQL, MariaDB and Redis. */
const SERVERS = { globalSetup: 'test/databases/server.ts' };

/**
 * Short tests keep all cores busy, and repeat little code. With its defaults, V8 would spend a
 * third of the CPU time on optimizing and on collecting garbage in other threads.
 */
const SHORT_RUNS = [
  '--no-turbo-inlining',
  '--no-flush-bytecode',
  '--single-threaded-gc',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=1024',
];

/** Files run one after another in the same process, which loads the sources only once. */
const SHARED = { isolate: false, execArgv: SHORT_RUNS };

const LONG = { ...SERVERS, testTimeout: 600_000 };

/** Outside a share, long tests try more cases, with a fresh seed. See test/support/seed.ts. */
const SEARCH = {
  ...LONG,
  env: process.env['SHARE']
    ? {}
    : { LONG: 'yes', TEST_SEED: process.env['TEST_SEED'] ?? String(Date.now() % 2 ** 31) },
};

const PROJECTS = {
  // npm test
  shared: {
    ...SHARED,
    include: ['test/**/*.test.ts'],
    exclude: [...NOT_QUICK, ...ALONE, DATABASES, SECOND_COPY],
  },
  alone: { include: ALONE, exclude: NOT_QUICK },
  // npm run test:slow
  slow: {
    ...SHARED,
    ...SERVERS,
    include: [named('slow'), DATABASES],
    exclude: [...ALONE, ...['alone.slow', 'e2e', 'long'].map(named)],
  },
  'slow-alone': { include: [named('alone.slow')] },
  'two-copies': { ...SHARED, include: [SECOND_COPY, ...VERSIONED_RULES] },
  // npm run test:e2e
  e2e: { ...LONG, execArgv: SHORT_RUNS, include: [named('e2e')] },
  // npm run tool -- share, and npm run tool -- search
  long: { ...SEARCH, include: [named('long')] },
  // npm run tool -- search
  random: { ...SEARCH, include: [named('random'), named('random.*')] },
};

const source = (path: string) => fileURLToPath(new URL(`./src/${path}`, import.meta.url));

/** To watch the sources, or to measure their coverage, Vitest has to load them itself. */
const needsSources =
  !process.argv.includes('run') || process.argv.some((it) => /^--(coverage|changed)/.test(it));

function pluginsOf(project: string) {
  if (project === 'two-copies') return [twoCopies];
  return needsSources ? [] : [compiledTests];
}

export default defineConfig({
  resolve: {
    alias: [
      { find: /^coxswain$/, replacement: source('index.ts') },
      {
        find: /^coxswain\/(carriers|client|cluster|config|conflicts|databases|file|http|inspector|kv|level|maintenance|monitor|openfeature|services|sync|tcp|testkit|versions)$/,
        replacement: source('$1/index.ts'),
      },
    ],
  },
  test: {
    projects: Object.entries(PROJECTS).map(([name, test]) => ({
      extends: true,
      plugins: pluginsOf(name),
      test: { name, ...test },
    })),
    ...(process.env['CI'] ? { reporters: [slowestFiles, 'default'] } : {}),
    // With that cache, Vitest skips the plugins that compile the sources, and tests stale code.
    fsModuleCache: false,
    setupFiles: 'test/support/setup.ts',
    // One core less than there are would leave half of a small machine idle.
    maxWorkers: '100%',
    // Concurrent tests start processes, most of which wait for each other for a while.
    maxConcurrency: 2,
    // Many tests make mistakes on purpose. The warnings are still emitted, but not printed.
    execArgv: ['--disable-warning=CoxswainWarning'],
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // The default of one second is too short for a disk or a server on a busy host.
    expect: { poll: { timeout: 30_000 } },
    coverage: { include: ['src/**'], reporter: ['text-summary', 'json-summary'] },
  },
});
