// npm run tool -- share: runs one share of the files of the projects on its command line.
import { runCommand } from '../sim/command.ts';
import { runProgram } from '../sim/run-in-turn.ts';
import { SHARES, shareOfCommit } from './shares.ts';

const usage = `npm run tool -- share
  SHARE=N   runs that share, from 1 to ${SHARES}; by default, the commit's hash chooses one
  --rotated divides only the files that shares.ts lists as rotated, and runs all others`;

await runCommand(usage, async () => {
  const share = shareOfCommit();
  const args = process.argv.slice(2);
  process.env['SHARE_DIVIDES'] = args.includes('--rotated') ? 'rotated' : 'all';
  // vitest.config.ts then keeps the fixed seed.
  process.env['SHARE'] = String(share);
  console.log(`Share ${share} of ${SHARES}. To repeat this run, set SHARE=${share}.`);
  const options = ['--config=tools/share/vitest.config.ts', `--shard=${share}/${SHARES}`];
  return runProgram('vitest', ['run', ...options, ...args.filter((arg) => arg !== '--rotated')]);
});
