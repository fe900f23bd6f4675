// The commands `coxswain log …`, which work on the folder of a stopped member.

import { type ErrorCode, printable } from '../../errors.ts';
import { OWN_VERSION } from '../../host/index.ts';
import {
  backup,
  convert,
  dump,
  type MemberStore,
  type OpenStorage,
  recover,
  stat,
  verify,
} from '../../maintenance/index.ts';
import { archiveAt, isUrl, memberFolder } from '../../maintenance/internal.ts';
import {
  type CliCommand,
  CommandUsageError,
  type Flags,
  type Invocation,
  type Output,
  type Program,
  runProgram,
  table,
} from '../argument-parser/index.ts';
import { historyCommand, SOURCE_FLAG } from './archive-commands.ts';
import {
  conversionText,
  entryText,
  json,
  recoveryText,
  summaryText,
  verificationText,
} from './wording.ts';

/** 0: all is well. 1: something is damaged. 2: the command failed. */
export type ExitCode = 0 | 1 | 2;

/** Prints a text, and resolves when more can be printed. */
export type Print = (text: string) => Promise<void>;

const DAMAGES: readonly ErrorCode[] = ['ERR_STORE_CORRUPT', 'ERR_STORE_FORMAT', 'ERR_STORE_FAILED'];
const EXIT_CODES =
  'Exit code: 0 if all is well, 1 if something is damaged, 2 if the command failed.';
const TO_FLAG: Flags = {
  to: { value: 'NEW', help: 'the new, empty data directory', isRequired: true },
};

const RANGE_FLAGS: Flags = {
  from: { value: 'INDEX', help: 'the first entry' },
  until: { value: 'INDEX', help: 'stops before this entry' },
  limit: { value: 'COUNT', help: 'the most entries to print' },
};

const verifyCommand: CliCommand<Output> = {
  takes: 'DIR',
  summary: 'reads everything, and lists all damage',
  flags: SOURCE_FLAG,
  async run(call) {
    const found = await verify(await folderOf(call));
    await report(call, found, verificationText(found));
    return found.findings.length === 0 ? 0 : 1;
  },
};

const statCommand: CliCommand<Output> = {
  takes: 'DIR',
  summary: 'shows whose data it is, and how much of it there is',
  flags: SOURCE_FLAG,
  async run(call) {
    const found = await stat(await folderOf(call));
    return report(call, found, summaryText(found));
  },
};

const dumpCommand: CliCommand<Output> = {
  takes: 'DIR',
  summary: 'prints the entries of the log',
  flags: { ...RANGE_FLAGS, ...SOURCE_FLAG },
  async run(call) {
    const range: Record<string, number> = {};
    for (const name of Object.keys(RANGE_FLAGS).filter((flag) => call.has(flag))) {
      range[name] = Number(call.text(name));
      if (!Number.isNaN(range[name])) continue;
      throw new CommandUsageError(`--${name} takes a number, not '${call.text(name)}'`);
    }
    for await (const entry of dump(await folderOf(call), range)) {
      await call.terminal.print(call.has('json') ? json(entry) : entryText(entry));
    }
  },
};

const backupCommand: CliCommand<Output> = {
  takes: 'DIR',
  summary: 'copies the data directory, as a backup for `recover`',
  flags: { ...TO_FLAG, ...SOURCE_FLAG },
  async run(call) {
    const open = await folderOf(call);
    const to = call.required('to');
    await backup(open, to);
    return report(call, { to }, `${printable(to)} contains a backup, which was read again\n`);
  },
};

const recoverCommand: CliCommand<Output> = {
  takes: 'DIR...',
  summary: 'creates the first member of a new cluster, when a majority is lost for good',
  flags: {
    ...TO_FLAG,
    ...SOURCE_FLAG,
    cluster: { value: 'NAME', help: "the new cluster's name", isRequired: true },
    id: { value: 'ID', help: 'the id of its first member', isRequired: true },
    address: { value: 'ADDRESS', help: "that member's address", isRequired: true },
    'until-damage': {
      help: 'drops the first entry that is damaged everywhere, and all later ones',
    },
  },
  notes:
    "DIR is a member's data directory or a backup. Given several of one cluster, it takes the " +
    'newest log, and whatever is damaged there from the others. Run this only once: each run ' +
    'begins a separate cluster. The other members join with empty data directories.',
  async run(call) {
    const sources: MemberStore[] = [];
    const source = call.text('source');
    for (const path of call.args) {
      const isArchive = isUrl(path) || (await archiveAt(path, source)) !== undefined;
      sources.push(isArchive ? path : await memberFolder(path, call.terminal.complain, source));
    }
    const begin = {
      cluster: call.required('cluster'),
      id: call.required('id'),
      address: call.required('address'),
    };
    const untilDamage = call.has('until-damage');
    const found = await recover(sources, call.required('to'), { ...begin, source, untilDamage });
    return report(call, found, recoveryText(found, begin));
  },
};

const convertCommand: CliCommand<Output> = {
  takes: 'DIR',
  summary: 'moves the data directory from LevelStorage to FileStorage, in place',
  flags: { remove: { help: 'also removes the old log, which stays otherwise' } },
  async run(call) {
    await folderOf(call);
    const [path = ''] = call.args;
    const remove = call.has('remove');
    const found = await convert(path, { remove });
    return report(call, found, conversionText(found, path, remove));
  },
};

const COMMANDS: ReadonlyMap<string, CliCommand<Output>> = new Map([
  ['log verify', verifyCommand],
  ['log stat', statCommand],
  ['log dump', dumpCommand],
  ['log history', historyCommand],
  ['log backup', backupCommand],
  ['log recover', recoverCommand],
  ['log convert', convertCommand],
]);

const PROGRAM: Program<Output> = {
  commands: COMMANDS,
  otherNames: new Map([
    ['restore', 'log recover'],
    ['check', 'log verify'],
    ['status', 'log stat'],
    ['info', 'log stat'],
    ['migrate', 'log convert'],
  ]),
  overview: () => `npx coxswain log COMMAND DIR [OPTIONS]

Works on the data directory of a member that is not running, written by FileStorage or by
LevelStorage, on a backup, or on scheduled backups in a directory or at s3://BUCKET/PREFIX.

${table([...COMMANDS].map(([name, { summary }]) => ['', name.slice('log '.length), summary]))}

COMMAND --help explains a command, and --version prints the version of coxswain.
${EXIT_CODES}
`,
  exitCodes: EXIT_CODES,
  exitCodeOf: ({ code }) => (DAMAGES.includes(code) ? 1 : 2),
};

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
  if (args.slice(0, 2).some((arg) => /^(version|--version|-v)$/.test(arg))) {
    await print(`${OWN_VERSION}\n`);
    return 0;
  }
  return (await runProgram(PROGRAM, args, { print, complain })) as ExitCode;
}

function folderOf(call: Invocation<Output>): Promise<OpenStorage> {
  return memberFolder(call.args[0] ?? '', call.terminal.complain, call.text('source'));
}

async function report(call: Invocation<Output>, value: unknown, text: string): Promise<undefined> {
  await call.terminal.print(call.has('json') ? json(value) : text);
}
