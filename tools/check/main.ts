// npm run check: style, types, and the tests of what has changed since the last commit, or since
// the commit that is given. `npm run verify` checks all files.
import { execFileSync, spawnSync } from 'node:child_process';
import { testsFor } from './tests-for.ts';

const since = process.argv[2] ?? 'HEAD';

function git(...args: readonly string[]): readonly string[] {
  const output = execFileSync('git', args, { encoding: 'utf8' });
  return output.split('\0').filter((path) => path !== '');
}

/** Ends this process with the exit code of the first step that fails. */
function run(command: string, ...args: readonly string[]): void {
  console.log(`\n== ${command} ${args.slice(0, 6).join(' ')}${args.length > 6 ? ' …' : ''}`);
  const { status, error } = spawnSync(command, args, { stdio: 'inherit' });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
}

const files = git('ls-files', '-z', '--cached', '--others', '--exclude-standard');
const untracked = git('ls-files', '-z', '--others', '--exclude-standard');
const changed = [...git('diff', '-z', '--name-only', '--diff-filter=d', since, '--'), ...untracked];

run('biome', 'ci', '.');
run('node_modules/typescript-7/bin/tsc', '-p', 'tsconfig.dev.json');
run('tsx', 'tools/tidy/main.ts');
const tests = testsFor(changed, files);
// The project `random` would run some of these files a second time, with fresh seeds.
if (tests.length > 0) run('vitest', 'run', '--project=!random', ...tests);
else console.log('\nno changed file has tests of its own');
