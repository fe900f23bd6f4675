// The layers of tests that can catch a planted bug: how each is run, for how long, and what it
// reports.
import { rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { type Outcome, runNode } from './child.ts';
import type { Mutant } from './mutant.ts';
import { failedTest } from './test-report.ts';

export const LAYERS = [
  'sim',
  'core',
  'explorer',
  'cluster',
  'stores',
  'disks',
  'listed',
  'machines',
  'tcp',
  'sync',
  'sites',
  'services',
  'shared',
  'transactions',
] as const;
export type Layer = (typeof LAYERS)[number];

export interface Verdict {
  readonly layer: Layer;
  readonly caught: boolean;
  readonly seconds: number;
  /** The seed that caught it, or the number of states that were explored. */
  readonly effort: string;
  /** The rule that was broken, or the test that failed. */
  readonly rule: string;
  /** The seed of the simulator that broke a rule. */
  readonly seed?: number;
  /** The file of the test that failed. */
  readonly file?: string;
  /** True if it failed with the long tests, which have more seeds. */
  readonly isLong?: boolean;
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
const TEST_SECONDS = 40;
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
  listed: 240,
  machines: 240,
  tcp: 120,
  sync: 180,
  sites: 240,
  services: 120,
  shared: 180,
  transactions: 120,
};

/** How many runs of several sites have to catch a bug. */
const SITES_SEEDS = 500;

/** How many runs of members that are started from a list have to catch a bug. */
const LISTED_SEEDS = 150;

const STORE_FOLDERS: readonly string[] = ['src/disk/', 'src/file/', 'src/level/'];
const OF_MACHINES =
  /^src\/(machines\/defined\/|cluster\/(machines\/|supervision\/|member\/member-|rules\/co))/;
const OF_HAND_WRITTEN = /^src\/(cluster\/hand-written\/|http\/(gateway|checked-)|host\/send-order)/;
const OF_LIVE_QUERIES =
  /^src\/(machines\/live-queries\/|http\/calls\/query-|cluster\/data\/value-schema)/;
const OF_SHARING = /^src\/cluster\/(shared\/|rules\/succession)/;
const SYNC_FOLDERS: readonly string[] = ['src/sync/', 'src/versions/', 'src/conflicts/'];

/**
 * The simulator, the explorer and the tests of the core only run the core, and not the rest of a
 * node.
 */
export function layersFor({ edits }: Mutant): readonly Layer[] {
  const isIn = (folder: string) => edits.every(({ file }) => file.startsWith(folder));
  if (STORE_FOLDERS.some(isIn)) return ['stores', 'disks'];
  if (edits.some(({ file }) => OF_MACHINES.test(file))) return ['machines'];
  if (edits.some(({ file }) => OF_HAND_WRITTEN.test(file))) return ['machines'];
  if (edits.some(({ file }) => OF_LIVE_QUERIES.test(file))) return ['machines'];
  if (edits.some(({ file }) => OF_SHARING.test(file))) return ['shared'];
  if (isIn('src/cluster/transactions/')) return ['transactions'];
  if (edits.some(({ file }) => file.startsWith('src/cluster/'))) return ['listed'];
  if (isIn('src/tcp/')) return ['tcp'];
  if (isIn('src/services/')) return ['services'];
  if (isIn('src/kv/')) return ['sync', 'sites', 'disks'];
  if (SYNC_FOLDERS.some(isIn)) return ['sync', 'sites'];
  return isIn('src/raft/') ? ['sim', 'core', 'explorer', 'cluster'] : ['cluster'];
}

const TESTS = {
  core: ['test/scenarios', 'test/unit/raft'],
  cluster: ['test/unit/node', 'test/unit/formats', 'test/unit/host', 'test/cluster'],
  stores: ['test/unit/disk', 'test/unit/file', 'test/unit/level', 'test/contracts/disk-stores'],
  disks: ['test/sim/disks'],
  machines: [
    'test/unit/cluster/machine-',
    'test/unit/cluster/cluster-machine',
    'test/unit/cluster/key-schemas',
    'test/unit/cluster/live-queries',
    'test/unit/http/live-queries',
    'test/unit/cluster/hand-written.test',
    'test/unit/machines/defined/inputs',
    'test/unit/machines/defined/large-map',
    'test/unit/machines/defined/timers',
    'test/unit/encoding/msgpackr/values',
    'test/sim/authors',
  ],
  tcp: ['test/unit/tcp', 'test/contracts/tcp'],
  sync: ['test/unit/sync', 'test/unit/kv', 'test/unit/versions', 'test/unit/conflicts'],
  services: ['test/unit/services'],
  shared: ['test/unit/cluster/shared-'],
  transactions: ['test/unit/cluster/transaction'],
} as const;

/** The projects in vitest.config.ts. The long ones run only if the quick ones pass. */
const QUICK_PROJECTS = ['shared', 'alone', 'databases', 'slow'];
const LONG_PROJECTS = ['random', 'e2e', 'long'];

export async function runLayer(
  layer: Layer,
  root: string,
  options: LayerOptions,
): Promise<Verdict> {
  if (layer === 'sim') return runWorker(layer, root, 'hunt-worker.ts', [options.huntSeconds]);
  if (layer === 'explorer') return runWorker(layer, root, 'explorer-worker.ts', [EXPLORER_SECONDS]);
  if (layer === 'sites') return runSites(root, 1, SITES_SEEDS);
  if (layer === 'listed') return runListed(root, 1, LISTED_SEEDS);
  const quick = await runTests(layer, root, TESTS[layer], false, options);
  if (quick.caught) return quick;
  const long = await runTests(layer, root, TESTS[layer], true, options);
  return { ...long, seconds: quick.seconds + long.seconds };
}

/** Runs the seed or the file that has failed. After a crash or a hang, that is the whole layer. */
export async function runAgain(
  { file, isLong = false, layer, seed }: Verdict,
  root: string,
  options: LayerOptions,
): Promise<Verdict> {
  if (file !== undefined) return runTests(layer, root, [file], isLong, options);
  if (seed === undefined) return runLayer(layer, root, options);
  if (layer === 'sites') return runSites(root, seed, 1);
  if (layer === 'listed') return runListed(root, seed, 1);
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
  const rule = said?.message ?? '';
  const text = rule === '' ? lastLine(outcome) : rule;
  const verdict = verdictOf(layer, outcome, said?.effort ?? '', text);
  return said?.seed === undefined ? verdict : { ...verdict, seed: said.seed };
}

function runSites(root: string, from: number, count: number): Promise<Verdict> {
  return runSeeds('sites', root, ['tools/sim-sites/main.ts', '--failures', '1'], from, count);
}

function runListed(root: string, from: number, count: number): Promise<Verdict> {
  return runSeeds('listed', root, ['tools/sim-disk/main.ts', '--listed'], from, count);
}

async function runSeeds(
  layer: Layer,
  root: string,
  command: readonly string[],
  from: number,
  count: number,
): Promise<Verdict> {
  const args = ['--import', 'tsx', ...command, '--seeds', String(count), '--from', String(from)];
  const outcome = await runNode(args, root, LIMIT_SECONDS[layer] * 1000);
  const [failure, seed] = /^seed (\d+):.*/m.exec(outcome.output) ?? [];
  if (failure === undefined) return verdictOf(layer, outcome, '', lastLine(outcome));
  return { ...verdictOf(layer, outcome, `seed ${seed}`, failure), seed: Number(seed) };
}

/** Long tests keep their own time limit. */
async function runTests(
  layer: Layer,
  root: string,
  paths: readonly string[],
  isLong: boolean,
  { testSeconds = TEST_SECONDS, without = [] }: LayerOptions,
): Promise<Verdict> {
  const report = join(root, 'report.json');
  rmSync(report, { force: true });
  const args = [
    'node_modules/vitest/vitest.mjs',
    'run',
    ...paths,
    '--bail=1',
    '--no-cache',
    ...(isLong ? LONG_PROJECTS : QUICK_PROJECTS).map((name) => `--project=${name}`),
    ...(isLong ? [] : [`--testTimeout=${testSeconds * 1000}`]),
    ...without.map((file) => `--exclude=${relative(root, file)}`),
    '--passWithNoTests',
    '--reporter=json',
    `--outputFile=${report}`,
  ];
  const outcome = await runNode(args, root, LIMIT_SECONDS[layer] * 1000);
  const failed = failedTest(report);
  if (failed === undefined) return verdictOf(layer, outcome, '', lastLine(outcome));
  const { file, isTimeout, title } = failed;
  const verdict = { ...verdictOf(layer, outcome, '', title), file, isLong };
  return isTimeout ? { ...verdict, limitSeconds: testSeconds } : verdict;
}

function verdictOf(layer: Layer, outcome: Outcome, effort: string, rule: string): Verdict {
  const { code, seconds } = outcome;
  if (code === 0) return { layer, caught: false, seconds, effort, rule: '' };
  const failed = { layer, caught: true, seconds, effort, rule };
  if (code !== undefined) return failed;
  return { ...failed, rule: 'does not end', limitSeconds: LIMIT_SECONDS[layer] };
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
