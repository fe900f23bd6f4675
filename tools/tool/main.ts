// npm run tool: runs one of the commands that few changes need.
import { runProgram } from '../sim/run-in-turn.ts';
import { TOOLS } from './tools.ts';

const [name = '', ...args] = process.argv.slice(2);
if (Object.hasOwn(TOOLS, name)) {
  process.exitCode = await runProgram('sh', ['-c', `${TOOLS[name]?.command} "$@"`, name, ...args]);
} else {
  const lines = Object.entries(TOOLS).map(([each, tool]) => `  ${each.padEnd(12)}${tool.purpose}`);
  console.log(['npm run tool -- NAME [OPTIONS]', ...lines].join('\n'));
  process.exitCode = name === '' || name === '--help' ? 0 : 2;
}
