// The one command line: `npx coxswain`, and its group `log`, which `coxswain/maintenance` has too.
export {
  type CliCommand,
  type CommandExit,
  CommandUsageError,
  type Flags,
  Invocation,
  type Output,
  type Terminal,
  wholeNumberIn,
} from './command.ts';
export { parseTime } from './parse-time.ts';
export { type Program, runProgram } from './run-program.ts';
export { jsonLine, printTable, table } from './table.ts';
