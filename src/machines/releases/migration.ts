// Brings the state of a defined machine from one version to the next.
import { propertyStep } from '../../encoding/msgpackr/index.ts';
import { inEmptyContext, PromiseWatch } from '../../host/index.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import { definitionFor, isDeleted } from '../definition/definition-chain.ts';
import { LostWrites } from '../recorder/index.ts';
import { checkState, fieldsOf } from '../state/first-state.ts';
import { indexScope, withIndexScope } from '../values/large-map/index-scope.ts';
import { applyDeclaredIndexes } from './additions/migrated-indexes.ts';
import { keepingUndeclared } from './additions/undeclared-data.ts';
import { shapeCheck } from './declared-shape.ts';
import type { StateOutline } from './outlines/state-outline.ts';

/** Returns the next state. Throws what `migrate` throws, or ERR_INVALID_OPTION for its result. */
export function migrateOnce(
  definition: CheckedDefinition,
  state: unknown,
  from: number,
  context: unknown,
  outline: StateOutline | undefined,
  isReplay: boolean,
): unknown {
  const run = () => runMigrate(definition, state, from, context, outline, isReplay);
  // A replay runs the migration of a machine that logs commands, and must get the same result.
  if (isReplay) return run();
  const promises = new PromiseWatch();
  const lostWrites = new LostWrites(promises);
  try {
    const next = lostWrites.run(run, undefined);
    const fields = isPlainObject(next) ? Object.entries(next) : [[null, next] as const];
    for (const [field, value] of fields) lostWrites.finish(field, value);
    return next;
  } finally {
    promises.stop();
  }
}

function runMigrate(
  definition: CheckedDefinition,
  state: unknown,
  from: number,
  context: unknown,
  outline: StateOutline | undefined,
  isReplay: boolean,
): unknown {
  const { migrate } = definition;
  if (migrate === undefined) return state;
  const fields = isPlainObject(state) ? Object.values(state) : [];
  const run = () => inEmptyContext(migrate, state, from, context);
  const next = isReplay ? run() : keepingUndeclared(definition, state, outline, run);
  if (next === undefined) return state;
  checkState('the result of migrate', next);
  if (next !== state && !fields.includes(next)) refuseNewField(state, next);
  return next;
}

/**
 * Call it before the migration from `before` to the version `to`. The function that it returns
 * throws ERR_INVALID_OPTION if the migrated state lacks what a new cluster has. In a strict
 * version, that function first gives the state the declared indexes.
 *
 * A trial gives `migrateFirstState`, which migrates the state of a new cluster at a version.
 */
export function checkOfMigration(
  newest: CheckedDefinition,
  before: { readonly state: unknown; readonly version: number },
  to: number,
  isReplay: boolean,
  migrateFirstState?: (from: number) => unknown,
): (migrated: unknown) => void {
  const target = definitionFor(newest, to);
  const create = (state: () => unknown) => withIndexScope(undefined, state, undefined);
  const firstStateFrom = (from: number) =>
    unlessItThrows(() => create(() => migrateFirstState?.(from)));
  const isMigrated = to > before.version && !isDeleted(newest, before.version);
  if (!isMigrated) return () => undefined;
  const later = create(target.state);
  const earlier = create(definitionFor(newest, before.version).state);
  const migrateEarlier = migrateFirstState && (() => firstStateFrom(before.version));
  const getsIndexes = !isReplay && indexScope()?.supports('migratedIndexes') !== false;
  const faultOf = shapeCheck({ earlier, later, migrateEarlier, getsIndexes }, before.state);
  return (migrated) => {
    if (getsIndexes) applyDeclaredIndexes(earlier, later, migrated);
    const fault = faultOf(migrated);
    if (fault !== undefined) throw invalidArgument(`the state of version ${to} ${fault}`);
  };
}

/** A `migrate` that fails on an empty state may still be right for the state that exists. */
function unlessItThrows(create: () => unknown): unknown {
  try {
    return create();
  } catch {
    return undefined;
  }
}

/**
 * Throws ERR_INVALID_OPTION if the state lacks a field that this definition adds to `previous`.
 * Migrations in old logs have passed only this check, and must pass again when they are replayed.
 */
export function requireNewFields(definition: CheckedDefinition, migrated: unknown): void {
  const { migrate, previous, state, version } = definition;
  if (typeof previous !== 'object') return;
  const present = new Set([...fieldsOf(previous.state()), ...fieldsOf(migrated)]);
  const missing = fieldsOf(state()).filter((field) => !present.has(field));
  if (missing.length === 0) return;
  const cause = migrate === undefined ? 'there is no migrate to add it' : 'migrate leaves it out';
  throw invalidArgument(`the state of version ${version} has ${missing.join(', ')}, but ${cause}`);
}

/** `(state) => (state.tags = [])` returns the new field, which would replace the whole state. */
function refuseNewField(state: unknown, next: unknown): void {
  if (!isPlainObject(state)) return;
  const key = Object.keys(state).find((each) => Reflect.get(state, each) === next);
  if (key === undefined) return;
  throw invalidArgument(
    `migrate has returned state${propertyStep(key)}, which it has just set, and a result ` +
      'replaces the whole state. Put its body in braces, and return nothing',
  );
}
