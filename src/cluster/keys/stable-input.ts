// Finds the value to store for a schema whose output cannot be stored.
//
// Readers run the schema on what is stored. On the plain input, a default such as a random id would
// be made again at each read. So the input gets the fields that the schema has filled in, and loses
// those that it has stripped. A schema is opaque: the only test of such a candidate is to run it.
import { isDeepStrictEqual } from 'node:util';
import { isDate } from 'node:util/types';
import { pathStep } from '../../host/index.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';

/** What readers would get for a stored value. Undefined if the codec or the schema refuses it. */
export type SchemaReading = { readonly output: unknown } | undefined;

export interface StableInput {
  /** Undefined if the input is best stored as it is. */
  readonly value?: unknown;
  /** The path of a default that differs at each read all the same. */
  readonly unstable?: string;
}

type FieldPath = readonly (string | number)[];

/** A place in which the output differs from the input. */
interface Difference {
  readonly path: FieldPath;
  readonly kind: 'filled' | 'replaced' | 'stripped';
  readonly value: unknown;
}

type Form = (date: Date) => unknown;

/** The inputs from which schemas make a `Date`. Only some codecs can hold the last one. */
const DATE_FORMS: readonly Form[] = [
  (date) => date.toJSON(),
  (date) => date.getTime(),
  (date) => date,
];
const AS_TEXT = DATE_FORMS[0] as Form;
/** Limits how often the schema runs for one write. */
const MAX_FIELDS = 16;
const MAX_DEPTH = 100;
/** A test's fake clock never moves. */
const MAX_CLOCK_READS = 100_000;

/** Yields each value that it wants to try, and takes the reading of that value. */
export function* findStableInput(
  input: unknown,
  output: unknown,
): Generator<unknown, StableInput, SchemaReading> {
  const all = [...differences(input, output, [])];
  const stripped = all.filter(({ kind }) => kind === 'stripped');
  const edits = all.filter(({ kind }) => kind !== 'replaced');
  const isOutput = (reading: SchemaReading) =>
    reading !== undefined && isSame(reading.output, output);
  if (edits.length > 0) {
    const value = edited(input, edits, AS_TEXT);
    if (isOutput(yield value)) return { value };
  }
  if (all.some(({ value }) => holdsPresentTime(value, 0))) passMillisecond();
  const second = yield input;
  if (second === undefined) return {};
  const present = all.filter(({ kind }) => kind !== 'stripped');
  const steady = present.filter((each) => isMet(each, second));
  const varying = present.filter((each) => !isMet(each, second));
  let value = input;
  let left = varying;
  for (const name of [...new Set(varying.map(nameOf))].slice(0, MAX_FIELDS)) {
    const group = varying.filter((each) => nameOf(each) === name);
    for (const form of DATE_FORMS) {
      const candidate = edited(value, group, form);
      const reading = yield candidate;
      if (![...group, ...steady].every((each) => isMet(each, reading))) continue;
      value = candidate;
      left = left.filter((each) => nameOf(each) !== name);
      break;
    }
  }
  const unstable = left.find(({ kind }) => kind === 'filled');
  if (unstable !== undefined) return { unstable: unstable.path.map(pathStep).join('') };
  if (stripped.length > 0) {
    const lean = edited(value, stripped, AS_TEXT);
    if (isOutput(yield lean)) return { value: lean };
  }
  return value === input ? {} : { value };
}

function* differences(input: unknown, output: unknown, path: FieldPath): Generator<Difference> {
  const canDescend = path.length < MAX_DEPTH;
  if (
    canDescend &&
    Array.isArray(input) &&
    Array.isArray(output) &&
    input.length === output.length
  ) {
    for (const [at, item] of input.entries()) yield* differences(item, output[at], [...path, at]);
  } else if (canDescend && isPlainObject(input) && isPlainObject(output)) {
    for (const name of new Set([...Object.keys(input), ...Object.keys(output)])) {
      yield* differences(fieldOf(input, name), fieldOf(output, name), [...path, name]);
    }
  } else if (!isDeepStrictEqual(input, output)) {
    const kind = input === undefined ? 'filled' : output === undefined ? 'stripped' : 'replaced';
    yield { path, kind, value: output };
  }
}

/** Copies only the objects and arrays that it changes, each once. */
function edited(input: unknown, edits: readonly Difference[], form: Form): unknown {
  const root = { value: input };
  const copies = new Set<unknown>();
  for (const { kind, path, value } of edits) {
    let parent: object = root;
    let name: string | number = 'value';
    for (const step of path) {
      let child = fieldOf(parent, name) as object;
      if (!copies.has(child)) child = Array.isArray(child) ? [...child] : { ...child };
      copies.add(child);
      setField(parent, name, child);
      parent = child;
      name = step;
    }
    if (kind === 'stripped') Reflect.deleteProperty(parent, name);
    else setField(parent, name, withDatesAs(form, value, 0));
  }
  return root.value;
}

function withDatesAs(form: Form, value: unknown, depth: number): unknown {
  if (isDate(value)) return form(value);
  if (depth === MAX_DEPTH) return value;
  if (Array.isArray(value)) return value.map((item) => withDatesAs(form, item, depth + 1));
  if (!isPlainObject(value)) return value;
  const fields = Object.entries(value);
  return Object.fromEntries(
    fields.map(([name, item]) => [name, withDatesAs(form, item, depth + 1)]),
  );
}

function isMet({ path, value }: Difference, reading: SchemaReading): boolean {
  return reading !== undefined && isSame(path.reduce(fieldOf, reading.output), value);
}

/** The functions that a transformation adds are new at each run, and are no data. */
function isSame(a: unknown, b: unknown): boolean {
  if (isDeepStrictEqual(a, b)) return true;
  try {
    return holdsFunction(a) && JSON.stringify(a) === JSON.stringify(b);
  } catch {
    return true;
  }
}

function holdsFunction(value: unknown): boolean {
  let isFound = false;
  JSON.stringify(value, (_name, inner: unknown) => {
    isFound ||= typeof inner === 'function' || typeof inner === 'symbol';
    return typeof inner === 'bigint' ? String(inner) : inner;
  });
  return isFound;
}

function holdsPresentTime(value: unknown, depth: number): boolean {
  if (Array.isArray(value) || isPlainObject(value)) {
    return depth < 4 && Object.values(value).some((inner) => holdsPresentTime(inner, depth + 1));
  }
  const isText = typeof value === 'string' && /^\d{4}-\d\d-\d\dT/.test(value);
  return (isText ? Date.parse(value) : isDate(value) ? value.getTime() : value) === Date.now();
}

/** Within one millisecond, a default of the present time would look like a constant. */
function passMillisecond(): void {
  const startMs = Date.now();
  for (let reads = 0; reads < MAX_CLOCK_READS; reads++) if (Date.now() !== startMs) return;
}

/** The same field of all items of a list or a record is tried at once. */
function nameOf({ path }: Difference): unknown {
  return path.findLast((step) => typeof step === 'string');
}

function fieldOf(parent: unknown, name: string | number): unknown {
  return Object.hasOwn(Object(parent), name) ? Object(parent)[name] : undefined;
}

/** An assignment would not set `__proto__`. */
function setField(parent: object, name: string | number, value: unknown): void {
  Object.defineProperty(parent, name, {
    value,
    configurable: true,
    enumerable: true,
    writable: true,
  });
}
