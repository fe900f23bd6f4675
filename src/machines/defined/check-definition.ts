// Checks what `defineMachine` is given, and brings its functions into one form.
import { isAsyncFunction, isGeneratorFunction } from 'node:util/types';
import { checkText, invalidOption, SCHEMA, type StandardSchema } from '../../host/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  FUNCTION,
  isObject,
  isPlainObject,
  type Rule,
  wholeNumber,
} from '../../lib/check-arguments.ts';

export interface NamedFunction {
  readonly since: number;
  readonly whenFull?: boolean | undefined;
  readonly input?: StandardSchema | undefined;
  readonly run: (state: unknown, input: unknown, context: unknown) => unknown;
}

export interface CheckedDefinition {
  readonly state: () => unknown;
  readonly commands: ReadonlyMap<string, NamedFunction>;
  readonly queries: ReadonlyMap<string, NamedFunction>;
  readonly timers: ReadonlyMap<string, NamedFunction>;
  readonly version: number;
  readonly migrate: ((state: unknown, from: number, context: unknown) => unknown) | undefined;
}

const MAX_NAME_BYTES = 255;
const MAX_VERSION = 0xffff;
const HANDLERS: Rule = { accepted: 'a plain object of functions', accepts: isPlainObject };
const SYNCHRONOUS: Rule = {
  accepted: 'a function that is neither async nor a generator',
  accepts: (value) =>
    FUNCTION.accepts(value) && !isAsyncFunction(value) && !isGeneratorFunction(value),
};

const QUERY = { since: wholeNumber(1), input: SCHEMA, run: SYNCHRONOUS };
const COMMAND = { ...QUERY, whenFull: BOOLEAN };

/** Throws ERR_INVALID_OPTION. */
export function checkDefinition(definition: unknown): CheckedDefinition {
  checkOptions('defineMachine', definition, {
    state: SYNCHRONOUS,
    commands: HANDLERS,
    queries: HANDLERS,
    timers: HANDLERS,
    version: wholeNumber(1, MAX_VERSION),
    migrate: SYNCHRONOUS,
  });
  const given = definition as Omit<CheckedDefinition, 'version'> & { readonly version?: number };
  const { migrate, state, version = 1 } = given;
  checkArgument('defineMachine: state', state, SYNCHRONOUS);
  checkArgument('defineMachine: commands', given.commands, HANDLERS);
  if (migrate !== undefined && version === 1) {
    throw invalidOption(
      'defineMachine: version',
      given.version,
      '2 or more, or migrate never runs',
    );
  }
  const commands = checkHandlers('commands', given.commands, version);
  const queries = checkHandlers('queries', given.queries ?? {}, version);
  for (const name of queries.keys()) {
    if (!commands.has(name)) continue;
    throw invalidOption('defineMachine: the name of a query', name, 'a name that no command has');
  }
  const timers = checkHandlers('timers', given.timers ?? {}, version);
  return { state, commands, queries, timers, version, migrate };
}

function checkHandlers(kind: string, given: object, version: number): Map<string, NamedFunction> {
  const handlers = new Map<string, NamedFunction>();
  for (const [name, value] of Object.entries(given)) {
    checkText(`defineMachine: a name in ${kind}`, name, MAX_NAME_BYTES);
    if (name === 'then') {
      const accepted = 'any other name, since await would take the calls for a promise';
      throw invalidOption(`defineMachine: a name in ${kind}`, name, accepted);
    }
    const path = `defineMachine: ${kind}.${name}`;
    const isVersioned = isObject(value) && kind !== 'timers';
    const long: NamedFunction = isVersioned ? (value as NamedFunction) : { run: value, since: 1 };
    if (isVersioned) checkOptions(path, value, kind === 'commands' ? COMMAND : QUERY);
    const { input, run, whenFull } = long;
    const since = long.since ?? ((whenFull ?? input) === undefined ? undefined : 1);
    checkArgument(isVersioned ? `${path}.run` : path, run, SYNCHRONOUS);
    if (!(since <= version)) {
      throw invalidOption(
        `${path}.since`,
        since,
        `a whole number up to version, which is ${version}`,
      );
    }
    handlers.set(name, { input, run, since, whenFull });
  }
  return handlers;
}
