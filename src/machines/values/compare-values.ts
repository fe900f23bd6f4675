// Compares a value from typed JSON with another one. Node.js has such functions, but their results
// differ between its releases, and those of a patch must not.
import type { LazyPath, PathNode } from './state-path.ts';
import { bytesIn, fieldOf, hasField, isContainer, typeOf } from './value-types.ts';

export interface TypeChange {
  readonly path: LazyPath;
  readonly from: string;
  readonly to: string;
}

type ValuePair = readonly [path: LazyPath, one: unknown, other: unknown];

/** A short value with a cycle could otherwise be compared with all of a long chain. */
const MAX_PAIRS = 300_000;

/** Ignores the order of an object's fields, and which objects are shared. */
export function areEqual(given: unknown, actual: unknown): boolean {
  let count = 0;
  for (const [, one, other] of pairsIn(['', given, actual], inOrder)) {
    const type = typeOf(one);
    if (type !== typeOf(other) || ++count > MAX_PAIRS) return false;
    if (!(isContainer(type) ? areAlike(one as object, other as object) : areSame(one, other))) {
      return false;
    }
  }
  return true;
}

/** The first place that both values have, with different types. */
export function findTypeChange(old: unknown, value: unknown, at: LazyPath): TypeChange | undefined {
  for (const [path, one, other] of pairsIn([at, old, value], byKey)) {
    const [from, to] = [typeOf(one), typeOf(other)];
    if (from !== to) return { path, from, to };
  }
  return undefined;
}

/** For each object in `old`, the first field that its counterpart in `value` lacks. */
export function droppedFields(old: unknown, value: unknown, at: LazyPath): readonly PathNode[] {
  const dropped: PathNode[] = [];
  const partsOf = (pair: ValuePair) => (typeOf(pair[1]) === typeOf(pair[2]) ? byKey(pair) : []);
  for (const [parent, one, other] of pairsIn([at, old, value], partsOf)) {
    if (typeOf(one) !== 'object' || typeOf(other) !== 'object') continue;
    const isDropped = (key: string) => fieldOf(one, key) !== undefined && !hasField(other, key);
    const key = Object.keys(one as object).find(isDropped);
    if (key !== undefined) dropped.push({ parent, key, position: 0 });
  }
  return dropped;
}

/** The caller must stop at a pair of different types. */
function* pairsIn(
  root: ValuePair,
  partsOf: (pair: ValuePair) => readonly ValuePair[],
): Generator<ValuePair, void> {
  const seen = new Map<unknown, Set<unknown>>();
  const queue = [root];
  for (const pair of queue) {
    const [, one, other] = pair;
    if (seen.get(one)?.has(other) === true) continue;
    yield pair;
    if (!isContainer(typeOf(one))) continue;
    seen.set(one, (seen.get(one) ?? new Set()).add(other));
    for (const part of partsOf(pair)) queue.push(part);
  }
}

function inOrder(pair: ValuePair): readonly ValuePair[] {
  const [parent, one, other] = pair;
  if (!isKeyed(one)) return commonFields(pair);
  const others = [...(other as typeof one).entries()];
  return [...one.entries()].flatMap(([key, value], position): ValuePair[] => [
    [{ parent, key, position, isKey: true }, key, others[position]?.[0]],
    [{ parent, key, position }, value, others[position]?.[1]],
  ]);
}

/** A key that only the second value has is compared with the first key of the first. */
function byKey(pair: ValuePair): readonly ValuePair[] {
  const [parent, one, other] = pair;
  if (!isKeyed(one)) return commonFields(pair);
  const types = new Set(Array.from(one.keys(), typeOf));
  return [...(other as typeof one).entries()].flatMap(([key, value], position): ValuePair[] => {
    const path = { parent, key, position };
    if (one.has(key)) return typeOf(one) === 'Map' ? [[path, one.get(key), value]] : [];
    return one.size === 0 || types.has(typeOf(key)) ? [] : [[path, one.keys().next().value, key]];
  });
}

function commonFields([parent, one, other]: ValuePair): readonly ValuePair[] {
  return Object.keys(one as object)
    .filter((key) => hasField(other, key))
    .map((key) => [{ parent, key, position: 0 }, fieldOf(one, key), fieldOf(other, key)]);
}

function isKeyed(value: unknown): value is ReadonlyMap<unknown, unknown> {
  return ['Map', 'Set'].includes(typeOf(value));
}

function areAlike(one: object, other: object): boolean {
  if (isKeyed(one)) return one.size === (other as typeof one).size;
  if (Array.isArray(one) && one.length !== (other as unknown[]).length) return false;
  const keys = Object.keys(one);
  return keys.every((key) => hasField(other, key)) && keys.length === Object.keys(other).length;
}

function areSame(one: unknown, other: unknown): boolean {
  if (typeOf(one) === 'Date') return Object.is(Number(one), Number(other));
  return bytesIn(one)?.equals(bytesIn(other) as Buffer) ?? Object.is(one, other);
}
