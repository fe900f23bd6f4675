// Finds the command, parses its arguments, and turns errors into messages and exit codes.
import { parseArgs } from 'node:util';
import { CoxswainError, printable } from '../errors.ts';
import { messageOf } from '../lib/error-helpers.ts';
import {
  type CliCommand,
  type CommandExit,
  CommandUsageError,
  type Flags,
  Invocation,
  type Terminal,
} from './command.ts';
import { backup, restore } from './commands/backups.ts';
import { exportFile, importFile } from './commands/files.ts';
import { get, history, list, remove, rollback, set, watch } from './commands/keys.ts';
import { addMember, locks, members, removeMember, status, transfer } from './commands/operators.ts';
import { serve } from './commands/serve.ts';
import { table } from './output.ts';

export const COMMANDS: ReadonlyMap<string, CliCommand> = new Map([
  ['serve', serve],
  ['status', status],
  ['get', get],
  ['set', set],
  ['delete', remove],
  ['list', list],
  ['history', history],
  ['rollback', rollback],
  ['watch', watch],
  ['import', importFile],
  ['export', exportFile],
  ['locks', locks],
  ['members', members],
  ['members add', addMember],
  ['members remove', removeMember],
  ['members transfer', transfer],
  ['backup', backup],
  ['restore', restore],
]);

const COMMON_FLAGS: Flags = {
  json: { help: 'prints JSON; versions of keys take one line each' },
  help: { help: 'prints this text' },
};

/** What other tools call these commands, and the commands that need `log` before them. */
const OTHER_NAMES: ReadonlyMap<string, string> = new Map([
  ['put', 'set'],
  ['del', 'delete'],
  ['rm', 'delete'],
  ['ls', 'list'],
  ['start', 'serve'],
  ['member', 'members'],
  ['check', 'log verify'],
  ['verify', 'log verify'],
  ['stat', 'log stat'],
  ['dump', 'log dump'],
  ['recover', 'log recover'],
  ['convert', 'log convert'],
]);

/** Advice for failed TLS handshakes. */
const TLS_HINTS: readonly (readonly [RegExp, string])[] = [
  [/does not speak TLS/, 'This port has no TLS: use http: in --url.'],
  [/self.signed|unable to (verify|get)/, 'To trust a private authority, add --ca FILE.'],
];

const HELP: readonly string[] = ['help', '--help', '-h'];
/** `maintenance` answers these. */
const OFFLINE: readonly string[] = ['log', 'version', '--version', '-v'];

export async function runCli(typed: readonly string[], terminal: Terminal): Promise<CommandExit> {
  const args = HELP.includes(typed[0] ?? '') ? [...typed.slice(1), '--help'] : typed;
  const [first = '', second] = args;
  if (OFFLINE.includes(first)) {
    const { runCommandLine } = await import('../maintenance/index.ts');
    return runCommandLine(args, terminal.print, terminal.complain);
  }
  const name = COMMANDS.has(`${first} ${second}`) ? `${first} ${second}` : first;
  const command = COMMANDS.get(name);
  if (command === undefined) return explain(first, terminal);
  try {
    const call = parse(command, args.slice(name.split(' ').length), terminal);
    if (!call.has('help')) return (await command.run(call)) ?? 0;
    await terminal.print(helpFor(name, command));
    return 0;
  } catch (error) {
    return fail(error, name, terminal);
  }
}

async function explain(first: string, { complain, print }: Terminal): Promise<CommandExit> {
  if (first === '--help') {
    await print(overview());
    return 0;
  }
  const meant = OTHER_NAMES.get(first);
  let message = `there is no command '${printable(first)}'${meant ? `: use '${meant}'` : ''}`;
  // A flag may hold a token.
  if (first === '' || first.startsWith('-')) message = 'the command is missing: it comes first';
  await complain(`${message}\n\n${overview()}`);
  return 2;
}

function parse({ flags, takes }: CliCommand, args: string[], terminal: Terminal): Invocation {
  const types = Object.entries({ ...flags, ...COMMON_FLAGS }).map(([name, { value }]) => {
    const type: 'boolean' | 'string' = value === undefined ? 'boolean' : 'string';
    return [name, name === 'help' ? { type, short: 'h' } : { type }] as const;
  });
  let call: Invocation;
  try {
    const options = Object.fromEntries(types);
    // `parseArgs` takes a negative number for a flag. No real argument has a zero byte.
    const masked = args.map((arg) => (/^-\.?\d/.test(arg) ? `\0${arg}` : arg));
    const parsed = parseArgs({ args: masked, options, allowPositionals: true, tokens: true });
    checkUnique(parsed.tokens.flatMap((token) => (token.kind === 'option' ? token.name : [])));
    const values = Object.entries(parsed.values).map(([name, value]) => [name, unmask(value)]);
    call = new Invocation(terminal, parsed.positionals.map(unmask), Object.fromEntries(values));
  } catch (cause) {
    throw new CommandUsageError((cause as Error).message.replaceAll('\n', ' '));
  }
  if (call.has('help')) return call;
  const names = takes.split(' ').filter((name) => name !== '');
  const [missing, extra] = [names[call.args.length], call.args[names.length]];
  if (missing?.startsWith('[') === false) throw new CommandUsageError(`${missing} is missing`);
  if (extra === undefined) return call;
  throw new CommandUsageError(`'${extra}' is one argument too many; expected: ${takes || 'none'}`);
}

function unmask<T>(value: T): T {
  return typeof value === 'string' ? (value.replace(/^\0/, '') as T) : value;
}

/** `parseArgs` would keep the last value, and drop the others in silence. */
function checkUnique(flags: readonly string[]): void {
  const twice = flags.find((flag, at) => flag !== 'help' && flags.indexOf(flag) < at);
  if (twice !== undefined) throw new Error(`--${twice} is given twice; a list takes commas`);
}

async function fail(error: unknown, name: string, { complain }: Terminal): Promise<CommandExit> {
  const message = printable(messageOf(error));
  if (!(error instanceof CoxswainError)) {
    const isUsage = error instanceof CommandUsageError;
    await complain(
      isUsage
        ? `${message}\nSee: npx coxswain ${name} --help\n`
        : `${name} has failed: ${message}\n`,
    );
    return 2;
  }
  await complain(`${error.code}: ${message}\n`);
  const hint = error.code === 'ERR_TRANSPORT' && TLS_HINTS.find(([cause]) => cause.test(message));
  if (hint) await complain(`${hint[1]}\n`);
  if (error.outcome !== 'unknown') return error.code === 'ERR_CONDITION' ? 1 : 2;
  await complain('The command may have taken effect: check before you repeat it.\n');
  return 3;
}

function overview(): string {
  const rows = [...COMMANDS].map(([name, { summary }]) => ['', name, summary.split(';', 1).join()]);
  rows.push(['', 'log', 'verifies, dumps, copies or recovers the folder of a stopped member']);
  return `npx coxswain COMMAND [ARGUMENTS] [OPTIONS]

${table(rows)}

COMMAND --help explains a command, and --version prints the version of coxswain.
To begin: npx coxswain serve --data ./data
`;
}

function helpFor(name: string, { flags, notes, summary, takes }: CliCommand): string {
  const rows = Object.entries({ ...flags, ...COMMON_FLAGS }).map(([flag, { help, value = '' }]) => {
    return ['', `--${flag} ${value}`, help];
  });
  const related = [...COMMANDS.keys()].filter((other) => other.startsWith(`${name} `));
  const seeAlso = related.length > 0 ? ` See also: ${related.join(', ')}.` : '';
  return `npx coxswain ${`${name} ${takes}`.trim()} [OPTIONS]

${summary.charAt(0).toUpperCase()}${summary.slice(1)}.${seeAlso}

${table(rows)}
${notes === undefined ? '' : `\n${notes}\n`}
Exit code: 0 if done, 1 if the key does not exist or a condition is not met, 2 if the
command failed, 3 if it may have taken effect.
`;
}
