// The command line `coxswain log …`: its options, its output and its exit codes.

import { type ParseArgsConfig, parseArgs } from 'node:util';
import { CoxswainError, type ErrorCode, printable } from '../errors.ts';
import { messageOf } from '../lib/error-helpers.ts';
import { backup } from './backup.ts';
import { convert } from './convert.ts';
import { dump } from './dump.ts';
import { memberFolder } from './folder.ts';
import { ownVersion } from './own-version.ts';
import { recover } from './recover.ts';
import { stat } from './stat.ts';
import type { OpenStorage } from './stored-member.ts';
import { verify } from './verify.ts';
import {
  conversionText,
  entryText,
  json,
  recoveryText,
  summaryText,
  verificationText,
} from './wording.ts';

const usage = `npx coxswain log COMMAND FOLDER [OPTIONS]

Works on the folder of a member that is not running, written by FileStorage or by
LevelStorage.

  verify FOLDER            reads everything, and lists all damage
  stat FOLDER              shows whose data it is, and how much of it there is
  dump FOLDER [--from INDEX] [--until INDEX] [--limit COUNT]
                           prints the entries from one index to before another
  backup FOLDER --to NEW   copies the folder, as a backup for \`recover\`
  recover FOLDER --to NEW --cluster NAME --id ID --address ADDRESS
                           creates the first member of a new cluster from a member's
                           folder or a backup, when a majority is lost for good
  convert FOLDER [--remove]
                           moves the folder from LevelStorage to FileStorage, in place;
                           --remove also removes the old log, which stays otherwise

  --json                   prints JSON; \`dump\` prints a line for each entry
  --version                prints the version of coxswain

Exit code: 0 if all is well, 1 if something is damaged, 2 if the command failed.
`;

/** 0: all is well. 1: something is damaged. 2: the command failed. */
export type ExitCode = 0 | 1 | 2;

/** Prints a text, and resolves when more can be printed. */
export type Print = (text: string) => Promise<void>;

type TextOption = 'from' | 'until' | 'limit' | 'to' | 'cluster' | 'id' | 'address';

/** The options that were given. */
type CommandLineOptions = { readonly [name in TextOption]?: string } & {
  readonly json?: boolean;
  readonly remove?: boolean;
};

/** The folder that the command reads. */
interface Source {
  readonly path: string;
  readonly open: OpenStorage;
}

interface Command {
  readonly options: readonly TextOption[];
  /** It accepts `--remove`. */
  readonly removes?: true;
  readonly run: (from: Source, given: CommandLineOptions, print: Print) => Promise<ExitCode>;
}

const commands: ReadonlyMap<string, Command> = new Map<string, Command>([
  ['verify', { options: [], run: runVerify }],
  ['stat', { options: [], run: runStat }],
  ['dump', { options: ['from', 'until', 'limit'], run: runDump }],
  ['backup', { options: ['to'], run: runBackup }],
  ['recover', { options: ['to', 'cluster', 'id', 'address'], run: runRecover }],
  ['convert', { options: [], removes: true, run: runConvert }],
]);

class UsageError extends Error {}

/**
 * Runs a command. Results go to `print`, and errors to `complain`.
 *
 * @internal
 */
export async function runCommandLine(
  args: readonly string[],
  print: Print,
  complain: Print,
): Promise<ExitCode> {
  const [first] = args;
  if (args.includes('--help') || args.includes('-h') || first === 'help') {
    await print(usage);
    return 0;
  }
  try {
    if (first === '--version' || first === '-v' || first === 'version') {
      await print(`${ownVersion()}\n`);
      return 0;
    }
    const command = commandOf(args);
    const { folder, given } = parse(command, args.slice(2));
    const open = await memberFolder(folder, complain);
    return await command.run({ path: folder, open }, given, print);
  } catch (cause) {
    const message = printable(messageOf(cause));
    if (cause instanceof UsageError) await complain(`${message}\n\n${usage}`);
    else if (cause instanceof CoxswainError) await complain(`${cause.code}: ${message}\n`);
    // An uncaught error would end the process with 1, which says that the folder is damaged.
    else await complain(`the command has failed: ${message}\n`);
    return cause instanceof CoxswainError && damages.includes(cause.code) ? 1 : 2;
  }
}

/** What other tools call these commands. */
const OTHER_NAMES: ReadonlyMap<string, string> = new Map([
  ['restore', 'recover'],
  ['check', 'verify'],
  ['status', 'stat'],
  ['info', 'stat'],
  ['migrate', 'convert'],
]);

function commandOf([group, name]: readonly string[]): Command {
  const command = group === 'log' ? commands.get(name ?? '') : undefined;
  if (command !== undefined) return command;
  const all = `the commands are 'log' and one of ${[...commands.keys()].join(', ')}`;
  const typed = group === 'log' ? name : group;
  if (typed === undefined) throw new UsageError(`the command is missing: ${all}`);
  const meant = commands.has(typed) ? typed : OTHER_NAMES.get(typed);
  const advice = meant === undefined ? all : `use 'log ${meant}'`;
  const shown = [group, name].join(' ').trim();
  throw new UsageError(`there is no command '${shown}': ${advice}`);
}

const damages: readonly ErrorCode[] = ['ERR_STORE_CORRUPT', 'ERR_STORE_FORMAT', 'ERR_STORE_FAILED'];

function parse(command: Command, args: string[]): { folder: string; given: CommandLineOptions } {
  const texts = command.options.map((name) => [name, { type: 'string' }] as const);
  const flag = { type: 'boolean' } as const;
  const flags = command.removes ? { json: flag, remove: flag } : { json: flag };
  const options = { ...Object.fromEntries(texts), ...flags };
  const { positionals, values } = parseOrExplain({ args, options, allowPositionals: true });
  const [folder, second] = positionals;
  const given = values as CommandLineOptions;
  if (folder === undefined) throw new UsageError(ONE_FOLDER);
  if (second === undefined) return { folder, given };
  const isTarget = command.options.includes('to') && given.to === undefined;
  throw new UsageError(
    isTarget
      ? `name the new folder with --to: --to ${second}`
      : `${ONE_FOLDER}, without '${second}'`,
  );
}

const ONE_FOLDER = "give the folder of one member, such as './data/a'";

function parseOrExplain(config: ParseArgsConfig): ReturnType<typeof parseArgs> {
  try {
    return parseArgs(config);
  } catch (cause) {
    // The message names the option that is unknown or has no value.
    throw new UsageError((cause as Error).message.replaceAll('\n', ' '));
  }
}

async function runVerify(
  { open }: Source,
  given: CommandLineOptions,
  print: Print,
): Promise<ExitCode> {
  const found = await verify(open);
  await print(given.json ? json(found) : verificationText(found));
  return found.findings.length === 0 ? 0 : 1;
}

async function runStat(
  { open }: Source,
  given: CommandLineOptions,
  print: Print,
): Promise<ExitCode> {
  const found = await stat(open);
  await print(given.json ? json(found) : summaryText(found));
  return 0;
}

async function runDump(
  { open }: Source,
  given: CommandLineOptions,
  print: Print,
): Promise<ExitCode> {
  const range = (['from', 'until', 'limit'] as const).filter((name) => given[name] !== undefined);
  const wrong = range.find((name) => Number.isNaN(Number(given[name])));
  if (wrong !== undefined) throw new UsageError(`--${wrong} takes a number, not '${given[wrong]}'`);
  const options = Object.fromEntries(range.map((name) => [name, Number(given[name])]));
  for await (const entry of dump(open, options)) {
    await print(given.json ? json(entry) : entryText(entry));
  }
  return 0;
}

async function runBackup(
  { open }: Source,
  given: CommandLineOptions,
  print: Print,
): Promise<ExitCode> {
  const to = textOf(given, 'to');
  await backup(open, to);
  await print(
    given.json ? json({ to }) : `${printable(to)} contains a backup, which was read again\n`,
  );
  return 0;
}

async function runRecover(
  { open }: Source,
  given: CommandLineOptions,
  print: Print,
): Promise<ExitCode> {
  const begin = {
    cluster: textOf(given, 'cluster'),
    id: textOf(given, 'id'),
    address: textOf(given, 'address'),
  };
  const found = await recover(open, textOf(given, 'to'), begin);
  await print(given.json ? json(found) : recoveryText(found, begin));
  return 0;
}

async function runConvert(
  { path }: Source,
  given: CommandLineOptions,
  print: Print,
): Promise<ExitCode> {
  const { remove = false } = given;
  const found = await convert(path, { remove });
  await print(given.json ? json(found) : conversionText(found, path, remove));
  return 0;
}

function textOf(given: CommandLineOptions, name: TextOption): string {
  const text = given[name];
  if (text === undefined) throw new UsageError(`--${name} is missing`);
  return text;
}
