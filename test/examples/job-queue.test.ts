// The job queue's own unit test, and its size.
import '../../examples/20-job-queue/queue.test.ts';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

test('the job queue and its consumer have at most 60 lines', () => {
  const source = readFileSync('examples/20-job-queue/queue.ts', 'utf8');
  expect(source.trimEnd().split('\n').length).toBeLessThanOrEqual(60);
});
