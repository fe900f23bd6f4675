// Validators for the fields of a decoded message, which is untrusted. Each returns a checked value,
// or throws ERR_FRAME with the field's path on the wire and the values that it accepts.
import { frameError } from '../../../lib/bytes.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { wireNameOf } from './wire-names.ts';

/** `path` begins with the name of the message and a colon. */
export type FieldReader<T> = (value: unknown, path: string) => T;

/** Requires a reader for every field, so a field that is added to a type cannot go unchecked. */
export type FieldReaders<T> = { readonly [Name in keyof Required<T>]: FieldReader<T[Name]> };

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function checked<T>(accepted: string, accepts: (value: unknown) => boolean): FieldReader<T> {
  return (value, path) => {
    if (accepts(value)) return value as T;
    throw refused(path, accepted);
  };
}

/** Programs in other languages send null for an absent field. */
export function optional<T>(read: FieldReader<T>): FieldReader<T | undefined> {
  return (value, path) => (value === undefined || value === null ? undefined : read(value, path));
}

export function listOf<T>(read: FieldReader<T>, maxItems: number): FieldReader<readonly T[]> {
  return (value, path) => {
    if (!Array.isArray(value) || value.length > maxItems) {
      throw refused(path, `a list of at most ${maxItems}`);
    }
    return value.map((item, at) => read(item, `${path}[${at}]`));
  };
}

export function pairOf<A, B>(a: FieldReader<A>, b: FieldReader<B>): FieldReader<readonly [A, B]> {
  return (value, path) => {
    if (!Array.isArray(value) || value.length !== 2) throw refused(path, 'a list of two');
    return [a(value[0], `${path}[0]`), b(value[1], `${path}[1]`)];
  };
}

/**
 * Reads each field from its wire name. Drops unknown fields: a later release may send them, and
 * they must not be stored here.
 */
export function objectOf<T>(readers: FieldReaders<T>): FieldReader<T> {
  const entries = Object.entries<FieldReader<unknown>>(readers).map(
    ([name, read]) => [name, wireNameOf(name), read] as const,
  );
  return (value, path) => {
    if (!isPlainObject(value)) throw refused(path, 'an object');
    const fields: Record<string, unknown> = {};
    for (const [name, wireName, read] of entries) {
      const field = read(value[wireName], `${path}.${wireName}`);
      if (field !== undefined) fields[name] = field;
    }
    return fields as T;
  };
}

function refused(path: string, accepted: string): Error {
  const field = path.replace(':.', ': ').replace(/:$/, '');
  return frameError(`${field} is damaged; accepted: ${accepted}`);
}
