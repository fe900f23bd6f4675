// Refuses a patch that could do more than the operator means. These checks run on one member before
// the patch is logged, so they may change between releases, unlike those of `apply-patch.ts`.
import { CoxswainError } from '../../errors.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { checkRows, RowError } from '../recorder/index.ts';
import type { MachineContents } from '../state/machine-snapshot.ts';
import { droppedFields } from '../values/compare-values.ts';
import {
  isPrimitive,
  type LazyPath,
  type PathNode,
  stepsOf,
  textOfPath,
  titleOfPath,
} from '../values/state-path.ts';
import { typeOf } from '../values/value-types.ts';
import { locatePatch } from './apply-patch.ts';
import { followPath, type PathStep } from './follow-path.ts';
import { guardedSteps, isPosition } from './item-guard.ts';
import {
  MAX_VALUE_LENGTH,
  needsConsent,
  type PatchOrder,
  type PatchRequest,
  patchRequestOf,
} from './patch-calls.ts';
import { findOtherPath } from './shared-objects.ts';
import { readTypedJson } from './typed-json-reader.ts';
import { NotWhole, TypedJsonWriter } from './typed-json-writer.ts';

/**
 * Returns the request to log, or throws a `CoxswainError`. It yields between slices, and the state
 * must not change until it returns. `firstState` returns the state that the definition declares.
 */
export function* checkPatch(
  contents: MachineContents,
  order: PatchOrder,
  firstState: () => unknown,
): Generator<undefined, PatchRequest, undefined> {
  const request = patchRequestOf(order, contents.version);
  const { chain, last } = locatePatch(contents, request);
  if (!('undo' in order)) {
    requireGuard(chain, order.path, order.guard);
    if (order.changesType !== true) requireFields(last, order.value, firstState);
    if (contents.position !== undefined) yield* requireRows(chain, order.value);
  }
  const other = order.unshares === true ? undefined : yield* findOtherPath(contents.state, chain);
  if (other === undefined) return 'undo' in request ? request : withReferences(request, last);
  const what =
    `${titleOfPath(last)} shares an object with ${titleOfPath(other)}. A patch within the ` +
    'object shows at both paths, but this patch separates them, and no undo can join them again';
  throw needsConsent(what, 'unshare or --unshare');
}

function requireGuard(chain: readonly PathStep[], path: string, guard: string | undefined): void {
  const steps = stepsOf(path);
  const keyed = chain.find(({ container, key }, at) => {
    const isKeyed = ['Map', 'Set'].includes(typeOf(container));
    return isKeyed && isPrimitive(key) && /^~#\d{1,9}$/.test(steps[at] ?? '');
  });
  if (keyed !== undefined) {
    throw invalidArgument(`a position can move; name the entry by its key: ${titleOfPath(keyed)}`);
  }
  const item = guardedSteps(chain).find(isPosition);
  if (item === undefined || guard !== undefined) return;
  throw invalidArgument(
    `${titleOfPath(item)} is a position, which another item may have taken. Read that item, ` +
      'check that it is the right one, and pass the guard that comes with it',
  );
}

/** In a transactional machine, a value that replaces a top-level field may be a whole table. */
function* requireRows(
  chain: readonly PathStep[],
  value: string | undefined,
): Generator<undefined, void, undefined> {
  const last = chain.at(-1) as PathStep;
  if (value === undefined) return;
  const given = readTypedJson(value, last);
  const isField = chain.length === 1 && typeOf(last.container) === 'object';
  try {
    yield* checkRows(isField ? { [last.key as string]: given } : { row: { value: given } });
  } catch (error) {
    if (!(error instanceof RowError)) throw error;
    throw invalidArgument(
      `the value for ${titleOfPath(last)} breaks a rule for rows: ${error.message}`,
    );
  }
}

/** The machine's code reads a missing field as `undefined`, which is another type. */
function requireFields(last: PathStep, value: string | undefined, firstState: () => unknown): void {
  if (!last.exists) return;
  const isField = typeOf(last.container) === 'object' && last.value !== undefined;
  const deleted = isField ? [last] : [];
  const fields: readonly PathNode[] =
    value === undefined ? deleted : droppedFields(last.value, readTypedJson(value, last), last);
  if (fields.length === 0) return;
  const declared = firstState();
  const field = fields.find(({ parent }) => !beginsEmpty(declared, parent));
  if (field === undefined) return;
  const what = `the patch deletes the field ${titleOfPath(field)}, which changes its object's type`;
  throw needsConsent(what, 'changeType or --change-type');
}

/** An object that is declared as `{}` serves as a dictionary, whose keys come and go. */
function beginsEmpty(declared: unknown, path: LazyPath): boolean {
  try {
    const last = followPath(declared, textOfPath(path)).at(-1);
    const value = last === undefined ? declared : last.value;
    return typeOf(value) === 'object' && Object.keys(value as object).length === 0;
  } catch (error) {
    if (error instanceof CoxswainError) return false;
    throw error;
  }
}

/** An undo builds the old value from its text, which must therefore say which parts are shared. */
function withReferences(request: PatchRequest, last: PathStep): PatchRequest {
  const old = new TypedJsonWriter({ maxLength: MAX_VALUE_LENGTH }).write(last.value, last);
  return old instanceof NotWhole || !old.includes('{"$same":') ? request : { ...request, old };
}
