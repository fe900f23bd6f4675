// Finds the value at a path (`state-path.ts`). It sees only what a snapshot would hold.
import { CoxswainError } from '../../errors.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { decodeEntryValue, encodeKey } from '../values/large-map/entry-codec.ts';
import type { EntryPlace } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import {
  isPrimitive,
  type PathNode,
  stepsOf,
  titleOfPath,
  unescapeStep,
} from '../values/state-path.ts';
import { fieldOf, hasField, isContainer, typeOf } from '../values/value-types.ts';
import { readTypedJson } from './typed-json-reader.ts';

/** One step of a path. The value from a `LargeMap` is a copy that may be changed. */
export interface PathStep extends PathNode {
  readonly container: object;
  readonly exists: boolean;
  readonly value: unknown;
}

type FoundEntry = Omit<PathStep, 'container' | 'parent'>;

/** A value of a `LargeMap` is decoded in one go, which takes up to 10 ms for this many bytes. */
export const MAX_DECODED_BYTES: number = 512 * 1024;
export const TOO_LONG: string = 'takes more than 512 KiB; export the machine to see it';
export const MAX_PATH_STEPS = 1000;
const POSITION = /^~([#^])(\d{1,9})$/;
const WHOLE_NUMBER = /^(0|-?[1-9]\d{0,99})$/;

/** Only the last step may be missing. Throws ERR_CONDITION or ERR_INVALID_OPTION. */
export function followPath(
  state: unknown,
  path: string,
  maxBytes: number = MAX_DECODED_BYTES,
): readonly PathStep[] {
  const steps = stepsOf(path);
  if (steps.length > MAX_PATH_STEPS) {
    throw invalidArgument(`${titleOfPath(path)} has more than ${MAX_PATH_STEPS} steps`);
  }
  const chain: PathStep[] = [];
  for (const step of steps) {
    const last = chain.at(-1);
    if (last?.exists === false) throw missingPath(last);
    const parent = last ?? '';
    const container = (last === undefined ? state : last.value) as object;
    const type = typeOf(container);
    if (!isContainer(type)) {
      throw conditionFailed(`${titleOfPath(parent)} has the type ${type}, and so no parts`);
    }
    chain.push({ parent, container, ...find(container, step, parent, maxBytes) });
  }
  return chain;
}

export function missingPath(step: PathNode): CoxswainError {
  return conditionFailed(`${titleOfPath(step)} does not exist`);
}

export function conditionFailed(message: string): CoxswainError {
  return new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
}

export function lengthAt({ page, slot }: EntryPlace): number {
  return page.lengthOf(slot);
}

export function valueAt({ page, slot }: EntryPlace): unknown {
  return decodeEntryValue(page.bytes, page.startOf(slot), false);
}

function find(
  container: object,
  step: string,
  parent: PathNode | string,
  maxBytes: number,
): FoundEntry {
  const type = typeOf(container);
  const isKeyed = type === 'Map' || type === 'Set';
  const [, mark, digits] = POSITION.exec(step) ?? [];
  if (mark !== undefined && isKeyed) {
    return atPosition(container as Map<unknown, unknown>, Number(digits), mark === '^');
  }
  const isTyped = step.startsWith('~=');
  const key = isTyped ? readTypedJson(unescapeStep(step.slice(2)), parent) : unescapeStep(step);
  if (isKeyed ? !isPrimitive(key) : typeof key !== 'string') {
    throw invalidArgument(`${titleOfPath(parent)} cannot have a key of the type ${typeOf(key)}`);
  }
  if (isKeyed) return byKey(container as Map<unknown, unknown>, key, isTyped);
  const name = key as string;
  const store = LargeMap.storeOf(container);
  if (store === undefined) {
    const exists = hasField(container, name);
    return { key, position: 0, exists, value: exists ? fieldOf(container, name) : undefined };
  }
  const place = store.find(encodeKey(name), 0);
  if (place !== undefined && lengthAt(place) > maxBytes) {
    const message = `${titleOfPath({ parent, key, position: 0 })} ${TOO_LONG}`;
    throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
  }
  return { key, position: 0, exists: place !== undefined, value: place && valueAt(place) };
}

/** Digits without `~=` also find a number or a bigint, unless they are a key as text. */
function byKey(
  container: Map<unknown, unknown> | Set<unknown>,
  given: unknown,
  isTyped: boolean,
): FoundEntry {
  const keys = [given];
  if (!isTyped && String(Number(given)) === given) keys.push(Number(given));
  if (!isTyped && WHOLE_NUMBER.test(given as string)) keys.push(BigInt(given as string));
  const at = keys.findIndex((each) => container.has(each));
  const key = keys[Math.max(0, at)];
  const value = 'get' in container ? container.get(key) : key;
  return { key, position: 0, exists: at >= 0, value };
}

function atPosition(
  container: Map<unknown, unknown>,
  position: number,
  isKey: boolean,
): FoundEntry {
  if (position >= container.size)
    return { key: {}, position, isKey, exists: false, value: undefined };
  const keys = container.keys();
  for (let at = 0; at < position; at++) keys.next();
  const key: unknown = keys.next().value;
  const value = isKey || typeOf(container) === 'Set' ? key : container.get(key);
  return { key, position, isKey, exists: true, value };
}
