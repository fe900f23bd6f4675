import { existsSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { runInTurn } from '../../tools/sim/run-in-turn.ts';
import { nightlyRuns, smokeRuns } from '../../tools/sim/runs.ts';

test('every simulator runs for each commit, and at night', () => {
  const programs = readdirSync('tools/sim').filter((name) =>
    existsSync(`tools/sim/${name}/main.ts`),
  );
  for (const runs of [smokeRuns(), nightlyRuns(1)]) {
    expect(new Set(runs.map(([name]) => name))).toEqual(new Set(programs));
  }
});

test('the runs for each commit have fixed seeds, and no time budget', () => {
  for (const [, ...args] of smokeRuns()) {
    expect(args.join(' ')).toMatch(/^(--from 0 --seeds \d+|--only [\d,]+)$/);
  }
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
