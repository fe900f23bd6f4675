// Archives the examples and type tests of the last release for `npm run verify -- released`.
// tsx test/released/make-programs.ts
import { execFileSync } from 'node:child_process';
import { LAST_RELEASE, REPOSITORY } from '../../tools/upgrade/builds.ts';

const PATHS = [
  'tsconfig.json',
  'examples/*.ts',
  'test/types',
  // This test compares HealthReason with a private table, and a release may add reasons.
  ':!test/types/inspector.test-d.ts',
];

const output = `--output=test/released/programs-${LAST_RELEASE}.tar.gz`;
execFileSync('git', ['archive', '-9', output, LAST_RELEASE, ...PATHS], { cwd: REPOSITORY });
