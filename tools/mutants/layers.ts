// The layers of tests that can catch a planted bug: how each is run, for how long, and what it
// reports.
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { type Outcome, runNode } from './child.ts';
import { likelyTests } from './likely-tests.ts';
import type { Mutant } from './mutant.ts';
import { failedTest } from './test-report.ts';

export const LAYERS = [
  'sim',
  'core',
  'explorer',
  'cluster',
  'stores',
  'disks',
  'membership',
  'listed',
  'machines',
  'wallet',
  'swarm',
  'tcp',
  'sync',
  'sites',
  'services',
  'shared',
  'transactions',
  'http',
  'databases',
] as const;
export type Layer = (typeof LAYERS)[number];

/** What has failed, in enough detail to run it again. */
export interface Catch {
  readonly layer: Layer;
  /** The seed of a simulator. */
  readonly seed?: number | undefined;
  /** The file of the test, relative to the repository. */
  readonly file?: string | undefined;
  /** The full name of the test. */
  readonly test?: string | undefined;
  /** The rule that was broken, or the first line of the test's error. */
  readonly reason: string;
}

export interface Verdict extends Catch {
  readonly caught: boolean;
  readonly seconds: number;
  /** The seed that caught it, or the number of states that were explored. */
  readonly effort: string;
  /** The time limit that was reached, if nothing else failed. */
  readonly limitSeconds?: number;
}

export interface LayerOptions {
  /** How many seconds the simulator searches. */
  readonly huntSeconds: number;
  /** The time limit of a quick test. Default: `TEST_SECONDS`. */
  readonly testSeconds?: number | undefined;
  /** Test files to leave out. */
  readonly without?: readonly string[];
}

/** How many seconds the workers search. The tests take as long as they take. */
export const HUNT_SECONDS = 15;
const EXPLORER_SECONDS = 12;
const TEST_SECONDS = 20;
const REASON_CHARACTERS = 160;
/**
 * After that time a process counts as hanging: several times what each layer takes without a bug.
 */
const LIMIT_SECONDS: Readonly<Record<Layer, number>> = {
  sim: HUNT_SECONDS + 10,
  explorer: EXPLORER_SECONDS + 12,
  core: 180,
  cluster: 300,
  stores: 180,
  disks: 180,
  membership: 120,
  listed: 240,
  machines: 240,
  wallet: 300,
  swarm: 600,
  tcp: 120,
  sync: 180,
  sites: 240,
  services: 120,
  shared: 180,
  transactions: 120,
  http: 240,
  databases: 480,
};

/** How many runs of a simulator have to catch a bug. */
const SEEDS: Partial<Record<Layer, number>> = { sites: 500, listed: 150, wallet: 60, swarm: 60 };

/** These layers are profiles of the swarm. */
export const PROFILE_OF: Partial<Record<Layer, string>> = { listed: 'bootstrap', wallet: 'wallet' };

const STORE_FOLDERS: readonly string[] = ['src/disk/', 'src/file/', 'src/level/'];
const OF_MACHINES =
  /^src\/(machines\/|released\/|cluster\/(member\/member-|rules\/(co|rep|machine-)))/;
const OF_TRANSACTIONAL =
  /^src\/(node\/\w+\/(evaluation|session-forecast)|machines\/(machine|recorder|state)\/)/;
const OF_CHANGE_SETS = /^src\/machines\/hosting\/(calls\/call-evaluator|core\/change-entries)/;
const OF_CONSTRAINTS = /^src\/machines\/definition\/constraints/;
const OF_HAND_WRITTEN = /^src\/(http\/(gateway|checked-)|host\/send-order)/;
const OF_LIVE_QUERIES = /^src\/(http\/calls\/query-|cluster\/keys\/value-schema)/;
const OF_APPLICATIONS = /^src\/cluster\/backed-cluster/;
const OF_SHARING = /^src\/cluster\/(shared-directory\/|rules\/succession)/;
const OF_REGIONS = /^src\/cluster\/\w+\/(leader-preference|reconnect-watch|certificate-watch)/;
const SYNC_FOLDERS: readonly string[] = ['src/sync/', 'src/versions/', 'src/conflicts/'];

/**
 * The simulator, the explorer and the tests of the core only run the core, and not the rest of a
 * node.
 */
export function layersFor({ edits, profile }: Mutant): readonly Layer[] {
  if (profile !== undefined) return ['swarm'];
  const isIn = (folder: string) => edits.every(({ file }) => file.startsWith(folder));
  if (STORE_FOLDERS.some(isIn)) return ['stores', 'disks'];
  if (edits.some(({ file }) => OF_TRANSACTIONAL.test(file))) return ['machines', 'wallet'];
  if (edits.some(({ file }) => OF_CHANGE_SETS.test(file))) return ['machines', 'wallet'];
  if (edits.some(({ file }) => OF_CONSTRAINTS.test(file))) return ['machines', 'wallet'];
  if (edits.some(({ file }) => OF_MACHINES.test(file))) return ['machines'];
  if (edits.some(({ file }) => OF_HAND_WRITTEN.test(file))) return ['machines'];
  if (edits.some(({ file }) => OF_LIVE_QUERIES.test(file))) return ['machines'];
  if (edits.some(({ file }) => OF_APPLICATIONS.test(file))) return ['machines'];
  if (edits.some(({ file }) => OF_SHARING.test(file))) return ['shared'];
  if (edits.some(({ file }) => OF_REGIONS.test(file))) return ['tcp'];
  if (isIn('src/cluster/keys/transactions/')) return ['transactions'];
  if (isIn('src/cluster/rules/growth.ts')) return ['membership', 'listed'];
  if (edits.some(({ file }) => file.startsWith('src/cluster/'))) return ['listed'];
  if (isIn('src/client/') || isIn('src/http/')) return ['http'];
  if (isIn('src/databases/')) return ['databases'];
  if (isIn('src/tcp/') || isIn('src/encoding/framing/')) return ['tcp'];
  if (isIn('src/services/')) return ['services'];
  if (isIn('src/kv/')) return ['sync', 'sites', 'disks'];
  if (SYNC_FOLDERS.some(isIn)) return ['sync', 'sites'];
  return isIn('src/raft/') ? ['sim', 'core', 'explorer', 'cluster'] : ['cluster'];
}

const TESTS = {
  core: ['test/scenarios', 'test/unit/raft'],
  cluster: ['test/unit/node', 'test/unit/formats', 'test/unit/host', 'test/node'],
  stores: [
    'test/unit/backups/own-files',
    'test/unit/disk',
    'test/unit/file',
    'test/unit/level',
    'test/unit/maintenance/archive-faults',
    'test/contracts/disk-stores',
  ],
  disks: ['test/sim/disks'],
  membership: ['test/cluster/growth.'],
  machines: [
    'test/cluster/machine-',
    'test/cluster/added-indexes',
    'test/cluster/additions',
    'test/cluster/async-context',
    'test/cluster/kept-tables',
    'test/cluster/start-gate',
    'test/cluster/state-views',
    'test/cluster/unknown-timers',
    'test/cluster/cluster-machine',
    'test/cluster/previous',
    'test/cluster/read-leases',
    'test/cluster/repairs',
    'test/cluster/shared-calls',
    'test/cluster/key-schemas',
    'test/cluster/live-queries',
    'test/unit/http/live-queries',
    'test/cluster/hand-written.slow.test',
    'test/cluster/large-map',
    'test/cluster/member-session',
    'test/cluster/outbox.',
    'test/cluster/outbox-control',
    'test/cluster/scan.',
    'test/cluster/transactional',
    'test/released/conversions',
    'test/released/outbox',
    'test/unit/machines/defined/',
    'test/unit/encoding/msgpackr/values',
    'test/sim/wallet',
  ],
  tcp: [
    'test/unit/tcp',
    'test/unit/encoding/framing',
    'test/contracts/tcp',
    'test/cluster/certificate-expiry',
    'test/cluster/leader-preference',
    'test/cluster/regions',
  ],
  sync: [
    'test/unit/sync',
    'test/released/without-lines',
    'test/unit/kv',
    'test/unit/versions',
    'test/unit/conflicts',
  ],
  services: ['test/unit/services'],
  shared: ['test/cluster/shared-'],
  transactions: ['test/cluster/transaction'],
  http: [
    'test/unit/http/',
    'test/cluster/live',
    'test/cluster/worker',
    'test/cluster/restore',
    'test/unit/kv/housekeeping',
  ],
  databases: ['test/unit/databases/', 'test/databases/'],
} as const;

/** The projects in vitest.config.ts. The long ones run only if the quick ones pass. */
const QUICK_PROJECTS = ['shared', 'alone', 'slow', 'slow-alone'];
const LONG_PROJECTS = ['e2e', 'long'];
export const LONG_FILE: RegExp = /\.(e2e|long)\.test\.ts$/;

export async function runLayer(
  layer: Layer,
  root: string,
  mutant: Mutant,
  options: LayerOptions,
): Promise<Verdict> {
  if (layer === 'sim') return runWorker(layer, root, 'hunt-worker.ts', [options.huntSeconds]);
  if (layer === 'explorer') return runWorker(layer, root, 'explorer-worker.ts', [EXPLORER_SECONDS]);
  if (!isTested(layer)) return runSeeds(layer, root, mutant, Number(layer !== 'swarm'));
  const { testSeconds, without = [] } = options;
  const files = likelyTests(root, TESTS[layer], mutant).filter((file) => !without.includes(file));
  const longFiles = files.filter((file) => LONG_FILE.test(file));
  const quickFiles = files.filter((file) => !LONG_FILE.test(file));
  const quick = await runTests(layer, root, quickFiles, testSeconds);
  if (quick.caught || longFiles.length === 0) return quick;
  const long = await runTests(layer, root, longFiles, testSeconds);
  return { ...long, seconds: quick.seconds + long.seconds };
}

/** Runs the seed or the test that has failed. After a crash or a hang, that is the whole layer. */
export async function runAgain(
  { file, layer, seed, test }: Catch,
  root: string,
  mutant: Mutant,
  options: LayerOptions,
): Promise<Verdict> {
  const only = test === undefined ? [] : [test];
  if (file !== undefined) return runTests(layer, root, [file], options.testSeconds, only);
  if (seed === undefined) return runLayer(layer, root, mutant, options);
  if (layer in SEEDS) return runSeeds(layer, root, mutant, seed, 1);
  return runWorker(layer, root, 'hunt-worker.ts', [0, seed]);
}

async function runWorker(
  layer: Layer,
  root: string,
  file: string,
  numbers: readonly number[],
): Promise<Verdict> {
  const args = ['--import', 'tsx', join('tools/mutants', file), ...numbers.map(String)];
  const outcome = await runNode(args, root, LIMIT_SECONDS[layer] * 1000);
  const said = workerSaid(outcome.output);
  const verdict = verdictOf(layer, outcome, said?.effort ?? '', said?.message || lastLine(outcome));
  return said?.seed === undefined ? verdict : { ...verdict, seed: said.seed };
}

function isTested(layer: Layer): layer is keyof typeof TESTS {
  return layer in TESTS;
}

async function runSeeds(
  layer: Layer,
  root: string,
  mutant: Mutant,
  from: number,
  count: number | undefined = SEEDS[layer],
): Promise<Verdict> {
  const profile = PROFILE_OF[layer] ?? mutant.profile;
  const program = `tools/sim/${layer === 'sites' ? 'sites' : 'swarm'}/main.ts`;
  const seeds = ['--failures', '1', '--seeds', String(count), '--from', String(from)];
  const args = ['--import', 'tsx', program, ...seeds, ...(profile ? ['--profile', profile] : [])];
  const outcome = await runNode(args, root, LIMIT_SECONDS[layer] * 1000);
  const [failure, seed] = /^seed (\d+):.*/m.exec(outcome.output) ?? [];
  if (failure === undefined) return verdictOf(layer, outcome, '', lastLine(outcome));
  return { ...verdictOf(layer, outcome, `seed ${seed}`, failure), seed: Number(seed) };
}

/** Runs the files in order, up to the first failure. Long tests keep their own time limit. */
export async function runTests(
  layer: Layer,
  root: string,
  files: readonly string[],
  testSeconds: number = TEST_SECONDS,
  only: readonly string[] = [],
): Promise<Verdict> {
  if (files.length === 0) return { layer, caught: false, seconds: 0, effort: '', reason: '' };
  const isLong = files.some((file) => LONG_FILE.test(file));
  // A report joins the names of a test and its groups by a space, but a pattern by " > ".
  const escaped = only.map((test) => test.replace(/[^\w ]/g, '\\$&'));
  const pattern = escaped.join('|').replaceAll(' ', ' (> )?');
  const report = join(root, 'report.json');
  rmSync(report, { force: true });
  const args = [
    'node_modules/vitest/vitest.mjs',
    'run',
    ...files,
    '--config=tools/mutants/vitest.config.ts',
    '--bail=1',
    '--no-cache',
    ...(isLong ? LONG_PROJECTS : QUICK_PROJECTS).map((name) => `--project=${name}`),
    ...(isLong ? [] : [`--testTimeout=${testSeconds * 1000}`]),
    ...(pattern === '' ? [] : [`--testNamePattern=^(${pattern})$`]),
    '--passWithNoTests',
    '--reporter=json',
    '--reporter=dot',
    `--outputFile.json=${report}`,
  ];
  const outcome = await runNode(args, root, LIMIT_SECONDS[layer] * 1000);
  const failed = failedTest(report);
  if (failed === undefined) return verdictOf(layer, outcome, '', lastLine(outcome));
  const { isTimeout, message, test } = failed;
  const file = relative(root, failed.file);
  const verdict = { ...verdictOf(layer, outcome, '', message), file, test };
  return isTimeout ? { ...verdict, limitSeconds: testSeconds } : verdict;
}

function verdictOf(layer: Layer, outcome: Outcome, effort: string, message: string): Verdict {
  const { code, seconds } = outcome;
  if (code === 0) return { layer, caught: false, seconds, effort, reason: '' };
  const [line = ''] = message.replaceAll(tmpdir(), '').split('\n');
  const failed = { layer, caught: true, seconds, effort, reason: line.slice(0, REASON_CHARACTERS) };
  if (code !== undefined) return failed;
  return { ...failed, reason: 'does not end', limitSeconds: LIMIT_SECONDS[layer] };
}

interface Said {
  readonly effort: string;
  readonly message?: string;
  readonly seed?: number;
}

function workerSaid(output: string): Said | undefined {
  try {
    return JSON.parse(output.trim().split('\n').at(-1) ?? '');
  } catch {
    return undefined;
  }
}

/** The last line that a crashed process has printed. */
function lastLine({ errors, output }: Outcome): string {
  const lines = `${output}\n${errors}`.split('\n').filter((line) => line.trim() !== '');
  return lines.find((line) => /\w*Error\b.*:/.test(line))?.trim() ?? lines.at(-1)?.trim() ?? '';
}
