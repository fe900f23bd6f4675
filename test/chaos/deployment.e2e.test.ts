// One round of the drill. `.ci/search` runs all rounds.
import { expect, test } from 'vitest';
import { adviceFor } from '../../examples/25-deployment/local-deployment.ts';
import { ChaosRuns } from '../support/chaos-runs.ts';

const runs = new ChaosRuns();

test('a rolling restart behind nginx fails no call, moves no lock and repeats no job', async ({
  skip,
}) => {
  const advice = adviceFor('nginx', 'openssl');
  skip(advice !== undefined, advice);
  const { code, output } = await runs.run(
    '--deployment',
    '--seed',
    '7',
    '--faults',
    'rolling-restart',
  );
  expect(output).toContain('Findings: 0');
  expect(code).toBe(0);
  expect(runs.left()).toEqual([]);
});
