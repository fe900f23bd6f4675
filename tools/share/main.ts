// npm run test:share: runs one share of the files of the projects on its command line.
import { spawnSync } from 'node:child_process';
import { runCommand } from '../sim/command.ts';
import { runProgram } from '../sim/run-in-turn.ts';
import { chooseShare, SHARES } from './shares.ts';

const usage = `npm run test:share
  SHARE=N   runs that share, from 1 to ${SHARES}; by default, the commit's hash chooses one`;

await runCommand(usage, async () => {
  const git = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' });
  const share = chooseShare(process.env['SHARE'], git.status === 0 ? git.stdout : undefined);
  // vitest.config.ts then keeps the fixed seed.
  process.env['SHARE'] = String(share);
  console.log(`Share ${share} of ${SHARES}. To repeat this run, set SHARE=${share}.`);
  const options = ['--config=tools/share/vitest.config.ts', `--shard=${share}/${SHARES}`];
  return runProgram('vitest', ['run', ...options, ...process.argv.slice(2)]);
});
