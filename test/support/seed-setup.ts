// Runs before each test file. Without it, fast-check would take its seed from the time of day.
import fc from 'fast-check';
import { beforeEach } from 'vitest';
import { TEST_SEED } from './seed.ts';

fc.configureGlobal({ seed: TEST_SEED });

if (process.env['TEST_SEED'] !== undefined) {
  beforeEach(({ onTestFailed }) => {
    onTestFailed(() => console.error(`To repeat this run, set TEST_SEED=${TEST_SEED}.`));
  });
}
