// Some bursts of the drill. `.ci/search` runs all of them.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { ChaosRuns, TIMEOUT_MS } from '../support/chaos-runs.ts';

const runs = new ChaosRuns();

test(
  'unread answers and idle connections end no member, and fail no write of another caller',
  async ({ skip }) => {
    skip(spawnSync('prlimit').status !== 0, 'the program prlimit is not installed');
    const { code, output } = await runs.run('--overload', '--faults', 'unread-queries,connections');
    expect(output).toMatch(/connections: .*"closed":\d+/);
    expect(output).toContain('Findings: 0');
    expect([code, runs.left()]).toEqual([0, []]);
  },
  TIMEOUT_MS,
);
