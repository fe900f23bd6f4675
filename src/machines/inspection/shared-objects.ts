// Finds out whether the rest of a state also holds an object that a patch is about to remove.
import { isReadOnly } from '../../encoding/msgpackr/index.ts';
import { isPrimitive, type LazyPath, type PathNode } from '../values/state-path.ts';
import { fieldOf, isContainer, keysIn, typeOf } from '../values/value-types.ts';
import type { PathStep } from './follow-path.ts';

interface VisitedPart extends PathNode {
  readonly container: object;
  readonly value: unknown;
}

const PARTS_PER_TURN = 8192;

/**
 * Returns another path to the value at the end of the chain, or to an object within that value.
 * It yields between slices, and the state must not change until it returns.
 */
export function* findOtherPath(
  state: unknown,
  chain: readonly PathStep[],
): Generator<undefined, LazyPath | undefined, undefined> {
  const last = chain.at(-1) as PathStep;
  if (!isChangeable(last.value)) return undefined;
  const removed = new Set<unknown>([last.value]);
  yield* search(last.value, last, ({ value }) => {
    if (isChangeable(value)) removed.add(value);
    return false;
  });
  // A value of a `LargeMap` is stored by itself, and shares nothing with the rest.
  const entry = chain.findLast(({ container }) => typeOf(container) === 'LargeMap');
  if (entry === last) return undefined;
  const [root, rootPath] = entry === undefined ? [state, ''] : [entry.value, entry];
  if (removed.has(root)) return rootPath;
  const isRemoved = ({ container, isKey, key }: VisitedPart) =>
    container === last.container && Object.is(key, last.key) && isKey !== true;
  return yield* search(root, rootPath, (part) => removed.has(part.value), isRemoved);
}

/** Commands often store one date in several places, and hardly ever change a date in place. */
function isChangeable(value: unknown): boolean {
  return !isPrimitive(value) && typeOf(value) !== 'Date' && !isReadOnly(value as object);
}

function* search(
  root: unknown,
  rootPath: LazyPath,
  isFound: (part: VisitedPart) => boolean,
  isSkipped?: (part: VisitedPart) => boolean,
): Generator<undefined, LazyPath | undefined, undefined> {
  const seen = new Set([root]);
  const open = [partsOf(root, rootPath)];
  for (let count = 1; open.length > 0; count++) {
    if (count % PARTS_PER_TURN === 0) yield;
    const part = open.at(-1)?.next().value;
    if (part === undefined) open.pop();
    else if (!isPrimitive(part.value) && isSkipped?.(part) !== true) {
      if (isFound(part)) return part;
      if (!seen.has(part.value)) open.push(partsOf(part.value, part));
      seen.add(part.value);
    }
  }
  return undefined;
}

function* partsOf(owner: unknown, parent: LazyPath): Generator<VisitedPart, undefined> {
  const type = typeOf(owner);
  const container = owner as Map<unknown, unknown>;
  if (!isContainer(type) || type === 'LargeMap') return;
  let position = 0;
  if (type === 'Map' || type === 'Set') {
    for (const [key, value] of container.entries()) {
      const part = { parent, container, key, position: position++, value };
      if (type === 'Map' && !isPrimitive(key)) yield { ...part, isKey: true, value: key };
      yield part;
    }
  } else {
    for (const key of keysIn(container)) {
      yield { parent, container, key, position, value: fieldOf(owner, key as string) };
    }
  }
}
