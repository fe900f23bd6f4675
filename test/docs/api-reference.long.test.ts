// TypeDoc takes as long as a build, so `.ci/run` leaves this check of `npm run verify` to a share.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { REPOSITORY } from '../support/gates/temp-package.ts';

test('the API reference has no broken link, and no type that is not exported', () => {
  const args = ['run', '-s', 'verify', '--', 'docs'];
  const { stdout } = spawnSync('npm', args, { cwd: REPOSITORY, encoding: 'utf8' });
  expect(stdout).toBe('docs: passed\n');
});
