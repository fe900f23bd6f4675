// `openCluster` without the option `shared`, in several workers of node:cluster.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bundle } from '../support/bundle.ts';
import { REPOSITORY, run } from '../support/gates/temp-package.ts';
import { tempFolder } from '../support/open-cluster/members.ts';

const programs = await bundle(['test/cluster/cluster-workers-process.ts']);
const program = join(programs, 'test/cluster/cluster-workers-process.mjs');

test.each([
  ['same', 'ERR_STORE_LOCKED true,ERR_STORE_LOCKED true,open\n'],
  ['own', 'ERR_TRANSPORT true,open\n'],
  ['http', 'ERR_TRANSPORT false,open\n'],
])('only one worker of node:cluster opens the member (%s)', async (which, output) => {
  const outcome = await run(process.execPath, [program, tempFolder(), which], REPOSITORY);
  expect(outcome).toEqual({ code: 0, output });
});
