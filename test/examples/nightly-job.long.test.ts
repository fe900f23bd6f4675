// The thirteenth example: five processes, one job, and a holder of a lock that is paused.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('13-nightly-job', 'member');

test('a nightly job runs once in five processes, and a paused holder cannot write', async () => {
  const { stdout } = await runExample();
  expect(stdout).toContain('ok  five processes started the job, and it ran once');
  expect(stdout).toMatch(
    /a {2}goes on, with 0 ms left by its own clocks, and writes: ERR_CONDITION/,
  );
  expect(stdout).toContain('ok  the late write of the paused process was refused');
});
