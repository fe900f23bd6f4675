import { existsSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readCatches } from '../../tools/mutants/catches.ts';
import { catchingSeeds } from '../../tools/mutants/catching-seeds.ts';
import { runInTurn } from '../../tools/sim/run-in-turn.ts';
import { nightlyRuns, smokeRuns } from '../../tools/sim/runs.ts';

test('every simulator has fixed seeds, and runs at night', () => {
  const programs = readdirSync('tools/sim').filter((name) =>
    existsSync(`tools/sim/${name}/main.ts`),
  );
  for (const runs of [smokeRuns(catchingSeeds()), nightlyRuns(1)]) {
    expect(new Set(runs.map(([name]) => name))).toEqual(new Set(programs));
  }
});

test('the runs for each commit have fixed seeds, and no time budget', () => {
  for (const [, ...args] of smokeRuns(catchingSeeds())) {
    expect(args.join(' ')).toMatch(/^(--from 0 --seeds \d+|--only [\d,]+( --profile \w+)?)$/);
  }
});

test('every recorded seed belongs to a simulator that runs for each commit', () => {
  const names = smokeRuns(catchingSeeds()).map(([name]) => name);
  const recorded = [...readCatches().values()].filter(({ seed }) => seed !== undefined);
  const run = catchingSeeds().filter(({ simulator }) => names.includes(simulator));
  expect(run).toHaveLength(recorded.length);
});

test('each seed that catches a mutant runs once, with the profile of that mutant', () => {
  const runs = smokeRuns([
    ...[99, 100, 128, 128].map((seed) => ({ simulator: 'core', seed })),
    ...['disks', 'clocks'].map((profile) => ({ simulator: 'swarm', seed: 0, profile })),
  ]);
  expect(runs.map((run) => run.join(' ')).filter((run) => /^(core|swarm)/.test(run))).toEqual([
    'core --from 0 --seeds 100',
    'core --only 100,128',
    'swarm --only 0 --profile disks',
    'swarm --only 0 --profile clocks',
  ]);
});

test('the shares together run each fixed seed, and each runs those that catch mutants', () => {
  const seedsIn = (runs) =>
    runs.flatMap(([name, flag, first, , count]) => {
      const range = () => Array.from({ length: count }, (_, at) => Number(first) + at);
      return (flag === '--only' ? first.split(',') : range()).map((seed) => `${name} ${seed}`);
    });
  const catching = [{ simulator: 'core', seed: 3 }];
  const shares = [1, 2, 3, 4, 5, 6, 7, 8].map((share) => seedsIn(smokeRuns(catching, share)));
  for (const seeds of shares) expect(seeds).toContain('core 3');
  expect(new Set(shares.flat())).toEqual(new Set(seedsIn(smokeRuns(catching))));
  expect(shares.flat()).toHaveLength(seedsIn(smokeRuns(catching)).length + 7);
});

test('a slow host still gives each nightly run a seed', () => {
  for (const run of nightlyRuns(1000)) expect(run.slice(1, 3)).toEqual(['--seeds', '1']);
});

test('a failure skips no later job, and shows in the summary and in the exit code', async () => {
  const lines = [];
  const jobs = [3, 0].map((code) => ({ command: `exit ${code}`, run: async () => code }));
  expect(await runInTurn(jobs, (line) => lines.push(line))).toBe(1);
  expect(lines.at(-1)).toMatch(/FAILED .* exit 3\npassed .* exit 0\n1 of 2 failed$/);
  expect(await runInTurn(jobs.slice(1), () => {})).toBe(0);
});
