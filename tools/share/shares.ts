// Divides the long tests into shares of similar length. Each commit runs one share.
import { spawnSync } from 'node:child_process';
import { UsageError } from '../sim/command.ts';

export const SHARES = 8;

/** Rough seconds for the longest files. A missing figure only makes the shares less even. */
export const SECONDS: Readonly<Record<string, number>> = {
  'test/chaos/chaos.long.test.ts': 80,
  'test/chaos/healing.long.test.ts': 100,
  'test/chaos/overload.long.test.ts': 30,
  'test/chaos/soak.long.test.ts': 80,
  'test/cluster/member-changes.long.test.ts': 25,
  'test/databases/failover.long.test.ts': 25,
  'test/docs/api-comments.long.test.ts': 30,
  'test/docs/site.long.test.ts': 60,
  'test/examples/bookings.long.test.ts': 50,
  'test/examples/deployment.long.test.ts': 30,
  'test/examples/flag-service.long.test.ts': 90,
  'test/examples/own-machine.long.test.ts': 25,
  'test/examples/processes.long.test.ts': 25,
  'test/gates/mutants.long.test.ts': 100,
  'test/package/git-install.long.test.ts': 60,
  'test/released/quick-election.long.test.ts': 90,
  'test/sim/simulator.long.test.ts': 50,
  'test/sim/sites.long.test.ts': 25,
  'test/sim/swarm.long.test.ts': 55,
  'test/unit/inspector/data-tabs.long.test.ts': 25,
  'test/unit/inspector/editor.long.test.ts': 25,
  'test/unit/monitor/alerts/real-faults.long.test.ts': 40,
};
const USUAL_SECONDS = 8;

/** This file would make its share three times as long as the others, so only the search runs it. */
export const SEARCH_ONLY = 'test/bench/bench.long.test.ts';

/** The slow and end-to-end files that CI divides among the shares too. */
const ROTATED = [
  // Each dialect keeps one file for each commit.
  /^test\/databases\/(?!(sync-tables|mariadb|sqlite)\.test|cut-over\.e2e)/,
  // The search runs these with more cases.
  /\.random\./,
  /^test\/gates\/tidy-/,
  // stores.slow.test.ts opens the data of each release since 0.2.0 for each commit.
  /^test\/released\/(?!stores\.).*\.slow\./,
  /\/(page|s3-store|hand-written)\.e2e\./,
];

export const isRotated = (path: string): boolean => ROTATED.some((pattern) => pattern.test(path));

export const secondsOf = (path: string): number => SECONDS[path] ?? USUAL_SECONDS;

/** Deals the files out, longest first, each to the share that is shortest so far. */
export function divide(paths: readonly string[]): readonly (readonly string[])[] {
  const shares = Array.from({ length: SHARES }, () => ({ seconds: 0, paths: [] as string[] }));
  const sorted = [...new Set(paths)].sort().sort((one, other) => secondsOf(other) - secondsOf(one));
  for (const path of sorted) {
    const shortest = shares.reduce((best, share) => (share.seconds < best.seconds ? share : best));
    shortest.paths.push(path);
    // A file can run in two projects.
    shortest.seconds += secondsOf(path) * paths.filter((each) => each === path).length;
  }
  return shares.map((share) => share.paths);
}

/** Returns a number from 1 on. `given` is the variable SHARE. */
export function chooseShare(given: string | undefined, commit: string | undefined): number {
  if (!given) {
    if (commit === undefined) throw new UsageError('git names no commit here, so set SHARE');
    return (Number.parseInt(commit.slice(0, 7), 16) % SHARES) + 1;
  }
  const share = Number(given);
  if (Number.isInteger(share) && share >= 1 && share <= SHARES) return share;
  throw new UsageError(`SHARE is ${given}; accepted: a whole number from 1 to ${SHARES}`);
}

/** The share that SHARE names, or else that of the checked-out commit. */
export function shareOfCommit(): number {
  const git = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' });
  return chooseShare(process.env['SHARE'], git.status === 0 ? git.stdout : undefined);
}
