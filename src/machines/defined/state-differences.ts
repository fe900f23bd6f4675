// Lists the places at which two states differ, for a person who has to choose between them.
import { inspect, isDeepStrictEqual } from 'node:util';
import { propertyStep } from '../../encoding/msgpackr/index.ts';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import { textStart } from '../../lib/clip.ts';
import { LargeMap } from './large-map/large-map.ts';

/** @internal */
export interface StateDifference {
  readonly path: string;
  /** Each value as short text. Null where a state lacks the path. */
  readonly values: readonly [one: string | null, other: string | null];
}

type Place = readonly [path: string, one: unknown, other: unknown];

const MISSING = Symbol('missing');
const BRIEF = { depth: 2, maxArrayLength: 5, maxStringLength: 100, breakLength: Infinity };
const MAX_TEXT = 200;

/** Yields undefined for each place that is equal, so that the caller can pause. */
export function* differencesOf(
  one: unknown,
  other: unknown,
): Generator<StateDifference | undefined, void, undefined> {
  const open: Iterator<Place>[] = [[['state', one, other] as Place].values()];
  const seen = new Map<object, unknown>();
  for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
    const { done, value } = top.next();
    if (done === true) {
      open.pop();
      continue;
    }
    const [path, left, right] = value;
    const inner = placesIn(value);
    if (inner === undefined) {
      const isEqual = isDeepStrictEqual(left, right);
      yield isEqual ? undefined : { path, values: [textOf(left), textOf(right)] };
    } else if (seen.get(left as object) !== right) {
      seen.set(left as object, right);
      open.push(inner);
    }
  }
}

/** Undefined unless both values are containers of one kind. */
function placesIn([path, one, other]: Place): Iterator<Place> | undefined {
  const are = <T>(kind: new (...args: never) => T) => one instanceof kind && other instanceof kind;
  if (are(Map) || are(LargeMap)) {
    const [left, right] = [one, other] as [Map<unknown, unknown>, Map<unknown, unknown>];
    // Keys that are objects cannot be looked up in the other state.
    if (isObject(left.keys().next().value)) return undefined;
    return entryPlaces(left, right, (key) => `${path}.get(${textOf(key)})`);
  }
  if (are(Set)) {
    const [left, right] = [one, other].map((set) => new Map((set as Set<unknown>).entries()));
    if (left === undefined || right === undefined || isObject(left.keys().next().value)) return;
    return entryPlaces(left, right, (key) => `${path}.has(${textOf(key)})`);
  }
  const isList = Array.isArray(one) && Array.isArray(other);
  if (!isList && !(isPlainObject(one) && isPlainObject(other))) return undefined;
  const stepOf = (key: unknown) => (isList ? `[${key}]` : propertyStep(key as string));
  const mapOf = (value: unknown) => new Map(Object.entries(value as object));
  return entryPlaces(mapOf(one), mapOf(other), (key) => path + stepOf(key));
}

function* entryPlaces(
  one: ReadonlyMap<unknown, unknown>,
  other: ReadonlyMap<unknown, unknown>,
  pathOf: (key: unknown) => string,
): Generator<Place, void, undefined> {
  for (const [key, value] of one)
    yield [pathOf(key), value, other.has(key) ? other.get(key) : MISSING];
  for (const key of other.keys()) if (!one.has(key)) yield [pathOf(key), MISSING, other.get(key)];
}

function textOf(value: unknown): string | null {
  return value === MISSING ? null : textStart(inspect(value, BRIEF), MAX_TEXT);
}
