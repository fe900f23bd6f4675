// Finds the command, parses its arguments, and turns errors into messages and exit codes.
import { parseArgs } from 'node:util';
import { CoxswainError, printable } from '../../errors.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import {
  type CliCommand,
  type CommandExit,
  CommandUsageError,
  type Flags,
  Invocation,
  type Output,
  type Terminal,
} from './command.ts';
import { withFlagNames } from './flag-names.ts';
import { table } from './table.ts';

export interface Program<T extends Output = Terminal> {
  /** A name has one word or two. */
  readonly commands: ReadonlyMap<string, CliCommand<T>>;
  /** What other tools call these commands. */
  readonly otherNames: ReadonlyMap<string, string>;
  /** The help that lists the commands. */
  readonly overview: () => string;
  /** Ends the help of each command. */
  readonly exitCodes: string;
  readonly exitCodeOf: (error: CoxswainError) => CommandExit;
  /** Returns lines that follow the error's message. */
  readonly adviceFor?: (error: CoxswainError) => readonly string[];
}

const COMMON_FLAGS: Flags = {
  json: { help: 'prints JSON; versions of keys and log entries take one line each' },
  help: { help: 'prints this text' },
};

const HELP: readonly string[] = ['help', '--help', '-h'];

export async function runProgram<T extends Output>(
  program: Program<T>,
  typed: readonly string[],
  terminal: T,
): Promise<CommandExit> {
  const args = HELP.includes(typed[0] ?? '') ? [...typed.slice(1), '--help'] : typed;
  const [first = '', second] = args;
  const name = program.commands.has(`${first} ${second}`) ? `${first} ${second}` : first;
  const command = program.commands.get(name);
  if (command === undefined) return explain(program, args, terminal);
  try {
    const call = parse(command, args.slice(name.split(' ').length), terminal);
    if (!call.has('help')) return (await command.run(call)) ?? 0;
    await terminal.print(helpFor(program, name, command));
    return 0;
  } catch (error) {
    const { code, lines } = failureOf(program, name, command, error);
    await terminal.complain(`${lines.join('\n')}\n`);
    return code;
  }
}

async function explain<T extends Output>(
  { commands, otherNames, overview }: Program<T>,
  args: readonly string[],
  { complain, print }: Output,
): Promise<CommandExit> {
  const group = [...commands].filter(([name]) => name.startsWith(`${args[0]} `));
  const isGroup = group.length > 0;
  const help =
    isGroup && group.length < commands.size ? groupHelp(`${args[0]}`, group) : overview();
  const word = args[isGroup ? 1 : 0] ?? '';
  if (
    HELP.includes(word) ||
    (isGroup && args.some((arg) => arg !== 'help' && HELP.includes(arg)))
  ) {
    await print(help);
    return 0;
  }
  const meant = otherNames.get(word) ?? [...commands.keys()].find((it) => it.endsWith(` ${word}`));
  const shown = printable(isGroup ? `${args[0]} ${word}` : word);
  let message = `there is no command '${shown}'${meant ? `: use '${meant}'` : ''}`;
  // A flag may hold a token.
  if (word === '' || word.startsWith('-')) message = 'the command is missing: it comes first';
  await complain(`${message}\n\n${help}`);
  return 2;
}

function groupHelp(
  word: string,
  group: readonly (readonly [string, { readonly summary: string }])[],
): string {
  return `npx coxswain ${word} COMMAND [ARGUMENTS] [OPTIONS]

${table(group.map(([name, { summary }]) => ['', name, summary]))}

${word} COMMAND --help explains a command.
`;
}

function parse<T extends Output>(
  { flags, takes }: CliCommand<T>,
  args: string[],
  terminal: T,
): Invocation<T> {
  const types = Object.entries({ ...flags, ...COMMON_FLAGS }).map(([name, { value }]) => {
    const type: 'boolean' | 'string' = value === undefined ? 'boolean' : 'string';
    return [name, name === 'help' ? { type, short: 'h' } : { type }] as const;
  });
  let call: Invocation<T>;
  try {
    const options = Object.fromEntries(types);
    // `parseArgs` takes a negative number for a flag. No real argument has a zero byte.
    const masked = args.map((arg) => (/^-\.?\d/.test(arg) ? `\0${arg}` : arg));
    const parsed = parseArgs({ args: masked, options, allowPositionals: true, tokens: true });
    checkUnique(
      parsed.tokens.flatMap((token) =>
        token.kind === 'option' && token.value !== undefined ? token.name : [],
      ),
    );
    const values = Object.entries(parsed.values).map(([name, value]) => [name, unmask(value)]);
    call = new Invocation(terminal, parsed.positionals.map(unmask), Object.fromEntries(values));
  } catch (cause) {
    // At an unknown flag, `parseArgs` explains `--`, which does not help with a typo.
    const accepted = `; accepted: ${types.map(([name]) => `--${name}`).join(', ')}`;
    const message = messageOf(cause).replaceAll('\n', ' ');
    throw new CommandUsageError(message.replace(/(?<=^Unknown option '--.*')\. To .*/, accepted));
  }
  if (call.has('help')) return call;
  const names = takes.split(' ').filter((name) => name !== '');
  const missing = names[call.args.length];
  const extra = call.args[names.length];
  if (missing?.startsWith('[') === false)
    throw new CommandUsageError(`${missing.replace('...', '')} is missing`);
  if (extra === undefined || takes.endsWith('...')) return call;
  const lacking = Object.entries(flags)
    .filter(([name, { isRequired }]) => isRequired && !call.has(name))
    .map(([name, { value }]) => `, and --${name} ${value}`);
  const expected = `${takes || 'none'}${lacking.join('')}`;
  throw new CommandUsageError(`'${extra}' is one argument too many; expected: ${expected}`);
}

function unmask<T>(value: T): T {
  return typeof value === 'string' ? (value.replace(/^\0/, '') as T) : value;
}

/** `parseArgs` would keep the last value, and drop the others in silence. */
function checkUnique(flags: readonly string[]): void {
  const twice = flags.find((flag, at) => flags.indexOf(flag) < at);
  if (twice !== undefined) throw new Error(`--${twice} is given twice; a list takes commas`);
}

function failureOf<T extends Output>(
  { adviceFor, exitCodeOf }: Program<T>,
  name: string,
  { flags, optionNames }: CliCommand<T>,
  error: unknown,
): { readonly code: CommandExit; readonly lines: readonly string[] } {
  const message = printable(messageOf(error));
  if (error instanceof CoxswainError) {
    const isOption = error.code === 'ERR_INVALID_OPTION';
    const shown = isOption ? withFlagNames(message, flags, optionNames) : message;
    const lines = [`${error.code}: ${shown}`, ...(adviceFor?.(error) ?? [])];
    return { code: exitCodeOf(error), lines };
  }
  if (error instanceof CommandUsageError) {
    return { code: 2, lines: [message, `See: npx coxswain ${name} --help`] };
  }
  // An uncaught error would end the process with 1, which has another meaning.
  return { code: 2, lines: [`${name} has failed: ${message}`] };
}

function helpFor<T extends Output>(
  { commands, exitCodes }: Program<T>,
  name: string,
  { flags, notes, summary, takes }: CliCommand<T>,
): string {
  const rows = Object.entries({ ...flags, ...COMMON_FLAGS }).map(
    ([flag, { help, isRequired, value = '' }]) => {
      return ['', `--${flag} ${value}`, isRequired ? `${help}; required` : help];
    },
  );
  const related = [...commands.keys()].filter((other) => other.startsWith(`${name} `));
  const seeAlso = related.length > 0 ? ` See also: ${related.join(', ')}.` : '';
  return `npx coxswain ${`${name} ${takes}`.trim()} [OPTIONS]

${summary.charAt(0).toUpperCase()}${summary.slice(1)}.${seeAlso}

${table(rows)}
${notes === undefined ? '' : `\n${notes}\n`}
${exitCodes}
`;
}
