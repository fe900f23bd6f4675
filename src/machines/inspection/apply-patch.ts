// Applies a patch. A refusal changes nothing, and is the same on every member.
import { isProxy } from 'node:util/types';
import type { ApplyContext } from '../../contracts/index.ts';
import { isReadOnly } from '../../encoding/msgpackr/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { MachineContents } from '../state/machine-snapshot.ts';
import type { PatchLog, PatchRecord } from '../state/patch-log.ts';
import { areEqual } from '../values/compare-values.ts';
import { isPrimitive, stepsOf, textOfPath, titleOfPath } from '../values/state-path.ts';
import { typeOf } from '../values/value-types.ts';
import {
  conditionFailed,
  followPath,
  MAX_DECODED_BYTES,
  missingPath,
  type PathStep,
} from './follow-path.ts';
import { guardAround, guardedSteps, guardOf, isArrayItem, isPosition } from './item-guard.ts';
import type { PatchRequest, ValueChange } from './patch-calls.ts';
import { copyFields, Thaw } from './thaw.ts';
import { readTypedJson, setField } from './typed-json-reader.ts';

export interface AppliedPatch {
  readonly id: number;
  /** Another object only if the state was frozen. */
  readonly state: unknown;
}

/** Where a patch applies. For an undo, `change` is the reverse of the patch `undone`. */
interface PatchPlace {
  readonly chain: readonly PathStep[];
  readonly last: PathStep;
  readonly change: ValueChange;
  readonly undone: PatchRecord | undefined;
}

type Collection = Map<unknown, unknown> & Set<unknown>;

/** A host may have added to `Object.prototype` on one member only. */
const INHERITED: readonly unknown[] = [
  '__proto__',
  '__defineGetter__',
  '__defineSetter__',
  '__lookupGetter__',
  '__lookupSetter__',
  'constructor',
  'hasOwnProperty',
  'isPrototypeOf',
  'propertyIsEnumerable',
  'toLocaleString',
  'toString',
  'valueOf',
];

/** Checks the conditions of a patch. Throws ERR_CONDITION, or another error that names the path. */
export function locatePatch(
  { patches, state, version }: MachineContents,
  request: PatchRequest,
): PatchPlace {
  if (request.version !== version) {
    const message = `the patch is for version ${request.version}, but ${version} is in force`;
    throw conditionFailed(message);
  }
  if (request.after !== undefined && request.after !== patches.lastId) {
    throw conditionFailed(`the latest patch is ${patches.lastId}, and not ${request.after}`);
  }
  const undone = 'undo' in request ? toUndo(patches, request) : undefined;
  const change = undone
    ? { path: undone.path, old: undone.value, value: undone.old }
    : (request as ValueChange);
  const { guard, old, path }: ValueChange = change;
  // The patch that is undone may have made a value of a `LargeMap` longer than the limit.
  const chain = followPath(state, path, (undone ? 2 : 1) * MAX_DECODED_BYTES);
  const last = chain.at(-1);
  if (last === undefined) throw invalidArgument('a patch cannot replace the whole state');
  checkPlace(chain, change);
  if (guard !== undefined) checkGuard(chain, guard);
  if (undone?.around !== undefined && undone.around !== guardAround(chain)) {
    const item = titleOfPath(chain.find(isPosition) ?? last);
    throw conditionFailed(
      `${item} has moved or changed since patch ${undone.id}; make a new patch`,
    );
  }
  if (old === undefined) checkAbsent(last, path, undone);
  else if (!last.exists) throw missingPath(last);
  else if (!areEqual(readTypedJson(old, path), last.value)) {
    throw conditionFailed(`${titleOfPath(path)} does not have the old value; read it again`);
  }
  return { chain, last, change, undone };
}

/** Throws like `locatePatch`. */
export function applyPatch(
  contents: MachineContents,
  request: PatchRequest,
  { index, timeMs, wallMs = timeMs }: ApplyContext,
): AppliedPatch {
  const { patches, version } = contents;
  const { by, reason } = request;
  const { state, ...change } = changeState(contents, request);
  return { state, id: patches.add({ index, atMs: wallMs, version, by, reason, ...change }) };
}

/** Applies a patch, but does not add it to the list of patches. */
export function changeState(
  contents: MachineContents,
  request: PatchRequest,
): Pick<AppliedPatch, 'state'> &
  Pick<PatchRecord, 'around' | 'length' | 'old' | 'path' | 'undoes' | 'value'> {
  const { chain, change, last, undone } = locatePatch(contents, request);
  const { guard, old, path, value } = change;
  const around = guard === undefined ? undone?.around : guardAround(chain) || undefined;
  const next = value === undefined ? undefined : readTypedJson(value, path);
  if (value !== undefined && typeOf(last.container) === 'Set' && !Object.is(next, last.key)) {
    throw invalidArgument(`${titleOfPath(path)} is in a set, so its value must be its key`);
  }
  const thaw = new Thaw();
  const container = unlocked(last, thaw);
  if (value === undefined) remove(container, last.key);
  else if (old === undefined && isArrayItem(last)) {
    (container as unknown[]).splice(Number(last.key), 0, next);
  } else put(container, last.key, next);
  const root = chain
    .slice(0, -1)
    .reduceRight((child, step) => writeBack(child, step, thaw), container);
  const isShifted = value === undefined && isArrayItem(last);
  const length = isShifted ? (container as unknown[]).length : undefined;
  const state = thaw.finish(root);
  // An undo has to find a key with its type, also when no such key is left.
  return { state, old, value, length, around, path: textOfPath(last), undoes: undone?.id };
}

function toUndo(patches: PatchLog, request: PatchRequest & { undo: number }) {
  const patch = patches.get(request.undo);
  if (patch === undefined) throw conditionFailed(`the list has no patch ${request.undo}`);
  if (patch.isPurged) throw conditionFailed(`a purge has removed the values of patch ${patch.id}`);
  // A caller without an answer repeats its undo, and by then a command may have set the same value.
  const undo = patches.undoOf(patch.id);
  if (undo !== undefined) throw conditionFailed(`patch ${patch.id} was undone by patch ${undo}`);
  if (patch.version === request.version) return patch;
  throw conditionFailed(
    `patch ${patch.id} is from version ${patch.version} of the machine, and its old value has ` +
      'not been migrated; make a new patch',
  );
}

function checkPlace(chain: readonly PathStep[], { old, path, value }: ValueChange): void {
  const { container, key } = chain.at(-1) as PathStep;
  const isReplaced = old !== undefined && value !== undefined && typeOf(container) === 'Map';
  if (chain.some(({ isKey }) => isKey) || !(isPrimitive(key) || isReplaced)) {
    const why = 'is a key that is an object, or has one; patch the collection that holds it';
    throw invalidArgument(`${titleOfPath(path)} ${why}`);
  }
}

/** The guard of a whole item may be given too, although its old value makes that unnecessary. */
function checkGuard(chain: readonly PathStep[], guard: string): void {
  if (guard === guardOf(guardedSteps(chain)).text || guard === guardOf(chain).text) return;
  const item = chain.find(isPosition);
  if (item === undefined) throw conditionFailed('the path has no position, and so takes no guard');
  const why = 'has moved or changed since it was read; find the item again';
  throw conditionFailed(`${titleOfPath(item)} ${why}`);
}

/** An undo puts back what was there, so only its condition is checked. */
function checkAbsent(step: PathStep, path: string, undone: PatchRecord | undefined): void {
  const { container, exists, key, parent } = step;
  const type = typeOf(container);
  if (undone?.length !== undefined) {
    if (Array.isArray(container) && container.length === undone.length) return;
    throw conditionFailed(`the length of ${titleOfPath(parent)} has changed since that patch`);
  }
  if (exists) throw conditionFailed(`${titleOfPath(path)} exists`);
  if (undone !== undefined && !isArrayItem(step)) return;
  if (Array.isArray(container) && key !== String(container.length)) {
    throw conditionFailed(`the next item of ${titleOfPath(parent)} is ${container.length}`);
  }
  if (type === 'object' && INHERITED.includes(key)) {
    throw invalidArgument(`${titleOfPath(path)} is a property of a prototype`);
  }
  if ((type !== 'Map' && type !== 'Set') || stepsOf(path).at(-1)?.startsWith('~=')) return;
  const { done, value: first } = (container as Collection).keys().next();
  if (done === true || typeof first === 'string') return;
  const advice = 'write the new one as ~= and typed JSON, such as ~=12';
  throw invalidArgument(`${titleOfPath(parent)} has keys of the type ${typeOf(first)}; ${advice}`);
}

function writeBack(child: object, step: PathStep, thaw: Thaw): object {
  const type = typeOf(step.container);
  const isInPlace = child === step.value || thaw.isCopy(child, step.value);
  if (isInPlace && type !== 'LargeMap') return step.container;
  if (type === 'Set') {
    return new Set(
      Array.from(step.container as Collection & Set<unknown>, (item: unknown) =>
        item === step.value ? child : item,
      ),
    );
  }
  const container = unlocked(step, thaw);
  put(container, step.key, child);
  return container;
}

/**
 * Returns the container, or a copy if it cannot be changed. A snapshot does not say what is frozen,
 * so a refusal would differ between members.
 */
function unlocked({ container, key }: PathStep, thaw: Thaw): object {
  const type = typeOf(container);
  if (type === 'LargeMap') return container;
  if (isReadOnly(container)) {
    if (type === 'Map') return new Map(container as Map<unknown, unknown>);
    return type === 'Set' ? new Set(container as Set<unknown>) : copyFields(container);
  }
  if (type === 'Map' || type === 'Set') return container;
  const { configurable = true, writable = true } =
    Object.getOwnPropertyDescriptor(container, key as string) ?? {};
  const isOpen = Object.isExtensible(container) && configurable && writable;
  return isOpen ? container : thaw.copyOf(container);
}

function put(container: object, key: unknown, value: unknown): void {
  const type = typeOf(container);
  if (type === 'Set') (container as Collection).add(key);
  else if (type === 'Map' || type === 'LargeMap') (container as Collection).set(key, value);
  // The draft on which the leader tries a patch takes only assignments.
  else if (isProxy(container)) Reflect.set(container, key as string, value);
  else setField(container, key as string, value);
}

function remove(container: object, key: unknown): void {
  if (isArrayItem({ container, key })) (container as unknown[]).splice(Number(key), 1);
  else if (/Map$|^Set$/.test(typeOf(container))) (container as Collection).delete(key);
  else Reflect.deleteProperty(container, key as string);
}
