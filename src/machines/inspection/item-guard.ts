// Tells the item at a position from its neighbours.
//
// The problem: after an array has shifted, `orders/1/status` leads into another order, which may
// have the same old status. The same holds for the positions in a map or a set.
//
// The rule: a read returns a guard, which is a digest of the item at that position, and a patch
// sends the guard back. The digest of a large item covers only its upper levels, so the guard then
// has a further digest for the next position on the path.
//
// Guards are logged, and every member computes them again. So this calculation must never change.
import { createHash } from 'node:crypto';
import { isPrimitive, primitiveJson } from '../values/state-path.ts';
import { bytesIn, fieldOf, isContainer, typeOf } from '../values/value-types.ts';
import type { PathStep } from './follow-path.ts';

export interface ItemGuard {
  /** Empty for a path without positions. */
  readonly text: string;
  /** True if the guard covers all that is further down the path. */
  readonly isComplete: boolean;
  /** The number of parts that the last digest has visited. */
  readonly work: number;
}

type GuardedStep = Pick<PathStep, 'container' | 'key' | 'value'>;
/** A value, and the steps that lead from it to the place that is left out. */
type GuardedPart = readonly [value: unknown, omitted?: readonly GuardedStep[] | undefined];

const NO_GUARD: ItemGuard = { text: '', isComplete: false, work: 0 };
const MAX_PARTS = 4000;
const MAX_TEXT_LENGTH = 65_536;
/** This many characters count as one part. */
const PART_LENGTH = 256;
const DIGEST_LENGTH = 12;
const ARRAY_INDEX = /^(0|[1-9]\d{0,8})$/;

export function isArrayItem({ container, key }: Omit<GuardedStep, 'value'>): boolean {
  return Array.isArray(container) && ARRAY_INDEX.test(key as string);
}

export function isPosition(step: GuardedStep): boolean {
  return isArrayItem(step) || !isPrimitive(step.key);
}

/** Returns the guard of a path. `outer` is that of the steps before these. */
export function guardOf(steps: readonly GuardedStep[], outer: ItemGuard = NO_GUARD): ItemGuard {
  return steps.reduce((guard, step) => extend(guard, step, [step.value]), outer);
}

/** The steps that need a guard. A patch of a whole item names that item as its old value. */
export function guardedSteps<T extends GuardedStep>(chain: readonly T[]): readonly T[] {
  return isArrayItem(chain.at(-1) as T) ? chain.slice(0, -1) : chain;
}

/** Like a guard, but without the value at the end of the path, so a patch does not change it. */
export function guardAround(chain: readonly GuardedStep[]): string {
  const around = (guard: ItemGuard, step: GuardedStep, at: number) =>
    extend(guard, step, at === chain.length - 1 ? [undefined] : [step.value, chain.slice(at + 1)]);
  return guardedSteps(chain).reduce(around, NO_GUARD).text;
}

function extend(outer: ItemGuard, step: GuardedStep, item: GuardedPart): ItemGuard {
  if (outer.isComplete || !isPosition(step)) return { ...outer, work: 0 };
  const queue: GuardedPart[] = isArrayItem(step) ? [item] : [[step.key], item];
  const texts: string[] = [];
  let work = 0;
  let isComplete = true;
  for (const [value, omitted] of queue) {
    const type = typeOf(value);
    const before = queue.length;
    if (type === 'LargeMap' || (isContainer(type) && before > MAX_PARTS)) isComplete = false;
    else if (isContainer(type)) {
      for (const part of partsOf(value as object, omitted)) if (queue.push(part) > MAX_PARTS) break;
    }
    const text = `${type} ${isContainer(type) ? queue.length - before : textOf(value, type)}`;
    texts.push(text);
    work += 1 + Math.floor(text.length / PART_LENGTH);
    if (work > MAX_PARTS) break;
  }
  const digest = createHash('sha256').update(texts.join('\n')).digest('hex');
  const text = outer.text + digest.slice(0, DIGEST_LENGTH);
  return { text, isComplete: isComplete && work <= MAX_PARTS, work };
}

/** Yields keys and values in turn. */
function* partsOf(owner: object, omitted: readonly GuardedStep[] = []): Iterable<GuardedPart> {
  const [next, ...rest] = omitted;
  const isLast = next !== undefined && rest.length === 0;
  // The patch may move the other items of this array.
  if (isLast && Array.isArray(owner)) return;
  for (const [key, value] of entriesOf(owner)) {
    const isNext = next !== undefined && Object.is(key, next.key);
    if (isNext && isLast) continue;
    // In a set, the key is the value.
    if (typeOf(owner) !== 'Set') yield [key];
    yield [value, isNext ? rest : undefined];
  }
}

function* entriesOf(owner: object): Iterable<readonly [unknown, unknown]> {
  if (Array.isArray(owner)) {
    for (let at = 0; at < owner.length; at++) yield [`${at}`, fieldOf(owner, `${at}`)];
  } else if (['Map', 'Set'].includes(typeOf(owner))) {
    yield* (owner as ReadonlyMap<unknown, unknown>).entries();
  } else {
    // An undo brings a field back as the last one.
    for (const key of Object.keys(owner).slice(0, MAX_PARTS).sort())
      yield [key, fieldOf(owner, key)];
  }
}

function textOf(value: unknown, type: string): string {
  if (typeof value === 'string') return primitiveJson(value.slice(0, MAX_TEXT_LENGTH));
  if (isPrimitive(value)) return primitiveJson(value);
  if (type === 'Date') return String(Number(value));
  return bytesIn(value)?.toString('base64', 0, MAX_TEXT_LENGTH) ?? '';
}
