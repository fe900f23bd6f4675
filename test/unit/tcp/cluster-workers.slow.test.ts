// node:cluster shares a listening port among its workers, unless they ask it not to.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bundle } from '../../support/bundle.ts';
import { REPOSITORY, run } from '../../support/gates/temp-package.ts';

const programs = await bundle(['test/unit/tcp/cluster-workers-process.ts']);

test('two workers of node:cluster cannot both listen at the address of a member', async () => {
  const program = join(programs, 'test/unit/tcp/cluster-workers-process.mjs');
  expect(await run(process.execPath, [program], REPOSITORY)).toEqual({
    code: 0,
    output: 'listens\nEADDRINUSE\n',
  });
});
