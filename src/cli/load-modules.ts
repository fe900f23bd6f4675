// Loads the modules in `serve --machines` and `--resolver`, and finds those among their exports. A
// module may import another copy of this library, so a machine is recognised by its methods.
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ClusterOptions, OwnMachines } from '../cluster/index.ts';
import { isObject, isPlainObject, withMethods } from '../lib/check-arguments.ts';
import { CommandUsageError } from './argument-parser/index.ts';

type Exports = Readonly<Record<string, unknown>>;

export interface LoadedMachines {
  /** `openCluster` checks each of them. */
  readonly machines: OwnMachines;
  /** The exported functions that were left out, and may have been meant as factories. */
  readonly skipped: readonly string[];
}

type SyncParts = Pick<ClusterOptions, (typeof SYNC_PARTS)[number]>;

const SYNC_PARTS = ['resolver', 'detector', 'strategies'] as const;
const DEFINED = withMethods('create', 'on');
const EXAMPLE = 'export const machines = { bank: Bank, total: () => new Total() }';
const TYPESCRIPT = /\.[cm]?tsx?$/;
const COMPILE = 'Compile it to JavaScript, or use a loader such as NODE_OPTIONS="--import tsx"';

/** Rejects with `CommandUsageError`. */
export async function loadMachines(file: string): Promise<LoadedMachines> {
  const exports = exportsOf(await load('--machines', file));
  const hasList = exports['machines'] !== undefined;
  const list = hasList ? exports['machines'] : exports['default'];
  const entries = Object.entries(exports).filter(([name]) => name !== 'default');
  const named = Object.fromEntries(entries.filter(([, value]) => DEFINED.accepts(value)));
  if (!isList(list) && (hasList || DEFINED.accepts(list))) {
    const which = hasList ? "the export 'machines'" : 'the default export';
    throw new CommandUsageError(`${which} of ${file} must give each machine a name: ${EXAMPLE}`);
  }
  const machines = (isList(list) ? list : named) as OwnMachines;
  if (Object.keys(machines).length === 0) {
    throw new CommandUsageError(`${file} exports no machine. Add a line such as: ${EXAMPLE}`);
  }
  const functions = isList(list) ? [] : entries.filter(([, value]) => typeof value === 'function');
  return { machines, skipped: functions.map(([name]) => name) };
}

/** `openCluster` checks the parts. Rejects with `CommandUsageError`. */
export async function loadResolver(file: string): Promise<SyncParts> {
  const loaded = await load('--resolver', file);
  const inner = loaded['default'];
  const hasParts = (exports: unknown) => SYNC_PARTS.some((name) => name in Object(exports));
  const isWrapped = hasParts(inner) || Object(inner).__esModule === true;
  const exports = isWrapped ? (inner as Exports) : loaded;
  const { detector, resolver = exports['default'], strategies } = exports;
  if ((resolver ?? detector ?? strategies) === undefined) {
    const example = 'export const resolver = resolvers.manual()';
    throw new CommandUsageError(`${file} exports no resolver. Add a line such as: ${example}`);
  }
  return { resolver, detector, strategies } as SyncParts;
}

/** Node.js shows `module.exports` as the default export, and finds only some of its names. */
function exportsOf(loaded: Exports): Exports {
  const inner = loaded['default'] as Exports | undefined;
  const isCommonJs = isObject(inner) && (inner['__esModule'] === true || isList(inner['machines']));
  return isCommonJs ? inner : loaded;
}

function isList(value: unknown): boolean {
  return isPlainObject(value) && !DEFINED.accepts(value);
}

async function load(flag: string, file: string): Promise<Exports> {
  const path = resolve(file);
  const found = existsSync(path) ? statSync(path) : undefined;
  if (found?.isFile() !== true) {
    const what = found === undefined ? 'does not exist' : 'is not a file';
    throw new CommandUsageError(`the module in ${flag} ${what}: ${path}`);
  }
  try {
    return await import(pathToFileURL(path).href);
  } catch (error) {
    throw new CommandUsageError(`${file} could not be loaded: ${explain(error, path)}`);
  }
}

function explain(error: unknown, path: string): string {
  if (!(error instanceof Error)) return `it threw ${String(error)}`;
  const { code = '', message, name, stack = '' } = error as NodeJS.ErrnoException;
  const [text] = message.split('\n', 1);
  const isUnknownType = code === 'ERR_UNKNOWN_FILE_EXTENSION' && /"\.[cm]?tsx?"/.test(message);
  const isUnsupported = TYPESCRIPT.test(path) && /^ERR_UNSUPPORTED_.*TYPE/.test(code);
  if (isUnknownType || isUnsupported) return `${text}. ${COMPILE}`;
  // A syntax error in CommonJS has its place in the first line of the stack.
  const place = stack
    .split('\n')
    .find((line) => /:\d+(:\d+\)?)?$/.test(line) && !/\bnode:/.test(line));
  return `${name}: ${text}${place === undefined ? '' : ` (${place.trim()})`}`;
}
