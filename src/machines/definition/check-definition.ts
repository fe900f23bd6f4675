// Checks what `defineMachine` is given, and brings its functions into one form.

import { isAsyncFunction, isGeneratorFunction } from 'node:util/types';
import { checkText, invalidOption, SCHEMA, type StandardSchema } from '../../host/index.ts';
import {
  ANYTHING,
  BOOLEAN,
  checkArgument,
  checkOptions,
  FUNCTION,
  isObject,
  isPlainObject,
  MAX_TIMER_MS,
  type Rule,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import type { RetryDelays } from '../../lib/retry-delay.ts';
import type { RowFiller } from '../recorder/row-filler.ts';
import { checkDefaults } from './check-defaults.ts';
import { type GivenRules, isByField, withInheritedRules } from './constraints/inherited-rules.ts';
import type { RetryPolicy } from './outbox-types.ts';
import { requireOwnRelease, withRelease } from './own-release.ts';

export interface NamedFunction {
  readonly since: number;
  /** True if `since` was given to keep out the callers of an earlier definition. */
  readonly refusesEarlier?: boolean;
  readonly whenFull?: boolean | undefined;
  readonly input?: StandardSchema | undefined;
  readonly run: (state: unknown, input: unknown, context: unknown) => unknown;
}

export interface CheckedMessage {
  readonly attempts: number;
  readonly delays: RetryDelays;
  readonly done: NamedFunction['run'] | undefined;
  readonly failed: NamedFunction['run'] | undefined;
  /** The settings without their defaults, which depend on each other. */
  readonly given: object;
}

export type RuleFunction = (subject: unknown, context: object) => unknown;

export interface CheckedRules {
  /** By field. A state that is a table has the field null. */
  readonly constraints: ReadonlyMap<string | null, readonly (RuleFunction | StandardSchema)[]>;
  readonly invariants: ReadonlyMap<string, RuleFunction>;
  /** The two options, for `partsOf`. */
  readonly given: object;
  /** A constraint sees a stored row with these. */
  readonly defaults?: CheckedDefinition['defaults'];
}

export interface CheckedDefinition {
  /** By field, like the constraints. */
  readonly defaults?: ReadonlyMap<string | null, RowFiller> | undefined;
  /** Undefined without constraints and invariants. */
  readonly rules?: CheckedRules | undefined;
  readonly state: () => unknown;
  readonly commands: ReadonlyMap<string, NamedFunction>;
  readonly queries: ReadonlyMap<string, NamedFunction>;
  readonly timers: ReadonlyMap<string, NamedFunction>;
  readonly outbox: ReadonlyMap<string, CheckedMessage>;
  readonly idempotencyTtlMs: number;
  readonly version: number;
  /** True if it, or an earlier definition, says so. That mattered up to 0.8.0. */
  readonly strict?: boolean | undefined;
  /** The version of the package that has made this definition. */
  readonly release: string;
  readonly previous: CheckedDefinition | number | undefined;
  readonly migrate: ((state: unknown, from: number, context: unknown) => unknown) | undefined;
}

type GivenDefinition = Omit<CheckedDefinition, 'version'> & { readonly version?: number };

/** The key of a defined machine's definition. It is the same in every copy of this library. */
export const DEFINITION: unique symbol = Symbol.for('coxswain.definition');
/** The key under which a function from `partsOf` has its settings. */
export const REUSED: unique symbol = Symbol.for('coxswain.reused');

const MAX_NAME_BYTES = 255;
const DAY_MS = 86_400_000;
const MAX_VERSION = 0xffff;
const HANDLERS: Rule = { accepted: 'a plain object of functions', accepts: isPlainObject };
const SYNCHRONOUS: Rule = {
  accepted: 'a function that is neither async nor a generator',
  accepts: (value) =>
    FUNCTION.accepts(value) && !isAsyncFunction(value) && !isGeneratorFunction(value),
};

const CONSTRAINT: Rule = {
  accepted: 'a synchronous Standard Schema, a synchronous function, or a list of those',
  // Only valibot says beforehand that a schema is asynchronous.
  accepts: (value) =>
    SCHEMA.accepts(value) ? Object(value).async !== true : SYNCHRONOUS.accepts(value),
};

const PREVIOUS: Rule = {
  accepted:
    'the result of defineMachine, or the number of a version that is deleted. ' +
    "In place of 'self', give the earlier definition, or its number if no data directory has " +
    'that version any more',
  accepts: (value) =>
    wholeNumber(1, MAX_VERSION - 1).accepts(value) || (isObject(value) && DEFINITION in value),
};

const ALWAYS: Rule = {
  accepted: 'true or none. Remove the option: every defined machine is strict and transactional',
  accepts: (value) => value === true,
};

const QUERY = { since: wholeNumber(1), input: SCHEMA, run: SYNCHRONOUS };
const COMMAND = { ...QUERY, whenFull: BOOLEAN };
const MESSAGE = {
  attempts: wholeNumber(1),
  retryDelayMs: wholeNumber(1, MAX_TIMER_MS),
  maxRetryDelayMs: wholeNumber(1, MAX_TIMER_MS),
  done: SYNCHRONOUS,
  failed: SYNCHRONOUS,
};

/** Throws ERR_INVALID_OPTION. */
export function checkDefinition(definition: unknown): CheckedDefinition {
  checkOptions('defineMachine', definition, {
    state: SYNCHRONOUS,
    commands: HANDLERS,
    queries: HANDLERS,
    timers: HANDLERS,
    outbox: { ...HANDLERS, accepted: 'a plain object of messages' },
    idempotencyTtlMs: wholeNumber(1, 3660 * DAY_MS),
    version: wholeNumber(1, MAX_VERSION),
    migrate: SYNCHRONOUS,
    previous: PREVIOUS,
    transactional: ALWAYS,
    strict: ALWAYS,
    constraints: ANYTHING,
    invariants: HANDLERS,
    defaults: { accepted: 'a plain object', accepts: isPlainObject },
  });
  const given = definition as GivenDefinition;
  const { migrate, state } = given;
  const previous = isObject(given.previous)
    ? (Reflect.get(given.previous, DEFINITION) as CheckedDefinition)
    : given.previous;
  if (typeof previous === 'object') requireOwnRelease('defineMachine: previous', previous);
  const version = versionOf(given.version, previous);
  checkArgument('defineMachine: state', state, SYNCHRONOUS);
  checkArgument('defineMachine: commands', given.commands, HANDLERS);
  if ((migrate ?? previous) !== undefined && version === 1) {
    const unused = migrate === undefined ? 'there is no previous one' : 'migrate never runs';
    throw invalidOption('defineMachine: version', given.version, `2 or more, or ${unused}`);
  }
  const commands = checkHandlers('commands', given.commands, { previous, version });
  const queries = checkHandlers('queries', given.queries ?? {}, { previous, version });
  for (const name of queries.keys()) {
    if (!commands.has(name)) continue;
    throw invalidOption('defineMachine: the name of a query', name, 'a name that no command has');
  }
  const timers = checkHandlers('timers', given.timers ?? {}, { previous, version });
  for (const name of typeof previous === 'object' ? previous.timers.keys() : []) {
    const accepted = 'a function, since previous has this timer, and one may be pending';
    if (!timers.has(name))
      throw invalidOption(`defineMachine: timers.${name}`, undefined, accepted);
  }
  const outbox = checkOutbox(given.outbox ?? {}, previous);
  const defaults = given.defaults && checkDefaults(given.defaults, state);
  const ownRules = checkRules(withInheritedRules(given));
  const rules = ownRules && { ...ownRules, defaults };
  const parts = { state, commands, queries, timers, outbox, migrate, rules, defaults };
  const strict = given.strict ?? (typeof previous === 'object' && previous.strict);
  const inheritedMs = typeof previous === 'object' ? previous.idempotencyTtlMs : DAY_MS;
  const { idempotencyTtlMs = inheritedMs } = given;
  return withRelease({ ...parts, idempotencyTtlMs, version, previous, strict });
}

/** Throws ERR_INVALID_OPTION for a machine from another release of this package. */
export function checkRelease(what: string, machine: object): void {
  // A wrapper that the host has written may lack the definition.
  if (DEFINITION in machine) requireOwnRelease(what, machine[DEFINITION] as CheckedDefinition);
}

function checkRules({ constraints, invariants }: GivenRules): CheckedRules | undefined {
  if (constraints === undefined && invariants === undefined) return undefined;
  const hasFields = isByField(constraints);
  const fields = hasFields ? Object.entries(constraints) : [[null, constraints] as const];
  const byField = new Map<string | null, readonly RuleFunction[]>();
  for (const [field, given] of fields) {
    if (given === undefined) continue;
    const path = `defineMachine: constraints${field === null ? '' : `.${field}`}`;
    const list = [given].flat() as RuleFunction[];
    for (const rule of list) checkArgument(path, rule, CONSTRAINT);
    if (list.length > 0) byField.set(field, list);
  }
  const byName = new Map(Object.entries(invariants ?? {}));
  for (const [name, rule] of byName) {
    checkText('defineMachine: a name in invariants', name, MAX_NAME_BYTES);
    checkArgument(`defineMachine: invariants.${name}`, rule, SYNCHRONOUS);
  }
  return { constraints: byField, invariants: byName, given: { constraints, invariants } };
}

function checkOutbox(given: object, previous: Release['previous']): Map<string, CheckedMessage> {
  const outbox = new Map<string, CheckedMessage>();
  for (const [name, value] of Object.entries(given)) {
    checkText('defineMachine: a name in outbox', name, MAX_NAME_BYTES);
    const path = `defineMachine: outbox.${name}`;
    checkArgument(path, value, { accepted: 'an object such as { done }', accepts: isPlainObject });
    checkOptions(path, value, MESSAGE);
    const message = value as RetryPolicy & Pick<CheckedMessage, 'done' | 'failed'>;
    const { attempts = 20, done, failed, maxRetryDelayMs } = message;
    const { retryDelayMs: firstMs = Math.min(1000, maxRetryDelayMs ?? 1000) } = message;
    const maxMs = maxRetryDelayMs ?? Math.max(firstMs, 300_000);
    checkArgument(`${path}.maxRetryDelayMs`, maxMs, wholeNumber(firstMs, MAX_TIMER_MS));
    outbox.set(name, { attempts, delays: { firstMs, maxMs }, done, failed, given: { ...message } });
  }
  for (const name of typeof previous === 'object' ? previous.outbox.keys() : []) {
    const accepted = 'an object, since previous has this message, and one may be pending';
    if (!outbox.has(name))
      throw invalidOption(`defineMachine: outbox.${name}`, undefined, accepted);
  }
  return outbox;
}

function versionOf(given: number | undefined, previous: CheckedDefinition['previous']): number {
  if (previous === undefined) {
    if (given === undefined || given === 1) return 1;
    const accepted =
      `the definition of version ${given - 1}, or the number ${given - 1} if that definition is ` +
      `deleted. Let state return the state of version ${given}`;
    throw invalidOption('defineMachine: previous', previous, accepted);
  }
  const next = (typeof previous === 'number' ? previous : previous.version) + 1;
  if (given === undefined || given === next) return next;
  throw invalidOption('defineMachine: version', given, `${next}, which follows previous, or none`);
}

type HandlerKind = 'commands' | 'queries' | 'timers';
type Release = Pick<CheckedDefinition, 'previous' | 'version'>;

function checkHandlers(
  kind: HandlerKind,
  given: object,
  release: Release,
): Map<string, NamedFunction> {
  const handlers = new Map<string, NamedFunction>();
  for (const [name, value] of Object.entries(given)) {
    checkText(`defineMachine: a name in ${kind}`, name, MAX_NAME_BYTES);
    if (name === 'then') {
      const accepted = 'any other name, since await would take the calls for a promise';
      throw invalidOption(`defineMachine: a name in ${kind}`, name, accepted);
    }
    const path = `defineMachine: ${kind}.${name}`;
    const isVersioned = isObject(value) && kind !== 'timers';
    if (isVersioned) checkOptions(path, value, kind === 'commands' ? COMMAND : QUERY);
    const long = (isVersioned ? value : settingsOf(value, release)) as NamedFunction;
    const { input, whenFull } = long;
    const run = originalOf(long.run)?.run ?? long.run;
    const mayOmit = !isVersioned || (whenFull ?? input) !== undefined;
    const since = long.since ?? (mayOmit ? defaultSince(kind, name, release) : undefined);
    checkArgument(isVersioned ? `${path}.run` : path, run, SYNCHRONOUS);
    checkSince(kind, name, since, release);
    const { previous } = release;
    const refusesEarlier =
      (previous !== undefined && long.since !== undefined) ||
      (typeof previous === 'object' && previous[kind].get(name)?.refusesEarlier === true);
    handlers.set(name, { input, run, since, whenFull, refusesEarlier });
  }
  return handlers;
}

function originalOf(run: unknown): NamedFunction | undefined {
  return typeof run === 'function' ? Reflect.get(run, REUSED) : undefined;
}

/** A reused function brings its settings. Its `since` counts only if `previous` cannot tell it. */
function settingsOf(run: unknown, { previous, version }: Release): object {
  const original = originalOf(run);
  if (original === undefined) return { run };
  const isTold = previous !== undefined;
  return { ...original, since: isTold ? undefined : Math.min(original.since, version) };
}

/** A name keeps the version that has added it. Deleted definitions no longer tell that. */
function defaultSince(kind: HandlerKind, name: string, { previous, version }: Release): number {
  if (previous === undefined) return 1;
  return typeof previous === 'number' ? version : (previous[kind].get(name)?.since ?? version);
}

function checkSince(kind: HandlerKind, name: string, since: number, release: Release): void {
  const { previous, version } = release;
  const path = `defineMachine: ${kind}.${name}.since`;
  if (!(since <= version)) {
    throw invalidOption(path, since, `a whole number up to version, which is ${version}`);
  }
  if (typeof previous !== 'object') return;
  const usual = defaultSince(kind, name, release);
  if (since === usual || (kind === 'commands' && since === version)) return;
  const accepted =
    kind === 'commands'
      ? `${[...new Set([usual, version])].join(' or ')}, to agree with previous`
      : `${usual}, to agree with previous. A query that changes needs a new name`;
  throw invalidOption(path, since, accepted);
}
