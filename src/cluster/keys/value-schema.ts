// The schema for the values of a namespace. Every reader runs it on the stored value, because any
// program may have written that.
//
// The problem: if a write stored the schema's output, a transformation would run twice, or refuse
// its own result. If it stored the input, a default such as a random id would differ at each read.
// The rule: a write stores the output if the schema returns that unchanged. If not, it stores the
// input, with the defaults that the schema has filled in.
import { isDeepStrictEqual } from 'node:util';
import { isUint8Array } from 'node:util/types';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  checkBySchema,
  invalidOption,
  isThenable,
  type StandardSchema,
  withDeadline,
} from '../../host/index.ts';
import type { KvVersion, ValueCodec } from '../../kv/index.ts';
import { withoutData } from '../../lib/error-helpers.ts';
import { findStableInput, type SchemaReading, type StableInput } from './stable-input.ts';

/** It is a promise only if the schema is asynchronous. */
export type MaybeAsync<T> = T | Promise<T>;

/** An asynchronous schema that takes longer for a stored value has refused it. */
const CHECK_MS = 5000;

export class ValueSchema<In, Out> {
  readonly #schema: StandardSchema<unknown, Out>;
  readonly #namespace: string;
  readonly #clock: Clock;

  constructor(schema: StandardSchema<In, Out>, namespace: string, clock: Clock) {
    this.#schema = schema;
    this.#namespace = namespace;
    this.#clock = clock;
  }

  /** Throws or rejects with ERR_INVALID_INPUT. */
  check(
    call: string,
    key: string,
    value: unknown,
    kind: 'new' | 'stored' = 'new',
  ): MaybeAsync<Out> {
    return checkBySchema(this.#schema, value, `${call} ${this.#namespace}/${key}`, 'value', kind);
  }

  /** Returns the bytes to store. Throws or rejects with ERR_INVALID_INPUT, or like the codec. */
  encode(call: string, key: string, value: In, codec: ValueCodec<In>): MaybeAsync<Uint8Array> {
    // The caller may change its value while an asynchronous schema runs, so that gets a copy.
    const input = attempt(() => roundTrip(value, codec));
    const asGiven = () => {
      if ('error' in input) throw input.error;
      return input.value.bytes;
    };
    const checked = this.check(call, key, 'error' in input ? value : input.value.copy);
    return andThen(checked, (output) => {
      if ('value' in input && isDeepStrictEqual(output, input.value.copy)) return asGiven();
      const read = (candidate: unknown) => this.#reading(call, key, candidate as In, codec);
      const bytesOf = (chosen: unknown) => roundTrip(chosen as In, codec).bytes;
      return andThen(read(output), (again) => {
        if (again !== undefined && isDeepStrictEqual(again.output, output)) return bytesOf(output);
        if ('error' in input) return asGiven();
        // The schema may have changed the copy that it was given.
        const search = findStableInput(codec.decode(Buffer.from(input.value.bytes)), output);
        return andThen(finish(search, read, undefined), ({ unstable, value: chosen }) => {
          if (unstable !== undefined) throw this.#unstable(call, key, unstable);
          return chosen === undefined ? asGiven() : bytesOf(chosen);
        });
      });
    });
  }

  #reading(call: string, key: string, value: In, codec: ValueCodec<In>): MaybeAsync<SchemaReading> {
    const checked = attempt(() => this.check(call, key, roundTrip(value, codec).copy));
    if ('error' in checked) return undefined;
    if (!isThenable(checked.value)) return { output: checked.value };
    return (checked.value as Promise<Out>).then(
      (output) => ({ output }),
      () => undefined,
    );
  }

  #unstable(call: string, key: string, path: string): CoxswainError {
    const message =
      `${call} ${this.#namespace}/${key}: the schema fills in value${path} again at each read, ` +
      'and does not take its own result as an input. Pass that field yourself, or let the ' +
      'schema accept it as it is stored, as z.coerce.date() does';
    return new CoxswainError('ERR_INVALID_INPUT', message, { outcome: 'not-applied' });
  }

  /** Returns the version with the schema's output as its content, or with an `error`. */
  read(version: KvVersion<In>): MaybeAsync<KvVersion<Out>> {
    if (version.deleted || version.error !== undefined) return version as KvVersion<never>;
    const { content, key } = version;
    const subject = `version ${version.version} of ${this.#namespace}/${key} fails the schema`;
    const passed = (output: Out) => ({ ...version, content: output });
    const failed = (cause: unknown) => {
      const { original, text } = withoutData(cause);
      const error = new CoxswainError('ERR_VERSION_RECORD', text, { original });
      return { ...version, content: undefined, error };
    };
    const checked = attempt(() => this.readValue(subject, content));
    if ('error' in checked) return failed(checked.error);
    const { value } = checked;
    return isThenable(value) ? (value as Promise<Out>).then(passed, failed) : passed(value);
  }

  /** Like `read`, for several versions. */
  readAll(versions: readonly KvVersion<In>[]): MaybeAsync<readonly KvVersion<Out>[]> {
    const all = versions.map((version) => this.read(version));
    return all.some(isThenable) ? Promise.all(all) : (all as KvVersion<Out>[]);
  }

  /** Throws or rejects with ERR_INVALID_INPUT. It rejects with ERR_TIMEOUT after a few seconds. */
  readValue(subject: string, value: unknown): MaybeAsync<Out> {
    const checked = checkBySchema(this.#schema, value, subject, 'value', 'stored');
    if (!isThenable(checked)) return checked;
    const late = () => new CoxswainError('ERR_TIMEOUT', `${subject}: no result in ${CHECK_MS} ms`);
    return withDeadline({ clock: this.#clock, ms: CHECK_MS, late }, () => checked as Promise<Out>);
  }
}

export function andThen<T, U>(
  value: MaybeAsync<T>,
  next: (value: T) => MaybeAsync<U>,
): MaybeAsync<U> {
  return isThenable(value) ? (value as Promise<T>).then(next) : next(value);
}

/** Stays synchronous for as long as `read` does. */
function finish(
  search: ReturnType<typeof findStableInput>,
  read: (value: unknown) => MaybeAsync<SchemaReading>,
  last: SchemaReading,
): MaybeAsync<StableInput> {
  const step = search.next(last);
  return step.done ? step.value : andThen(read(step.value), (next) => finish(search, read, next));
}

function roundTrip<V>(value: V, codec: ValueCodec<V>): { bytes: Uint8Array; copy: V } {
  const encoded: unknown = codec.encode(value);
  if (!isUint8Array(encoded)) throw invalidOption('the encoded value', encoded, 'bytes');
  // A codec may return the caller's own bytes, and a view of those that it is given.
  return { bytes: Buffer.from(encoded), copy: codec.decode(Buffer.from(encoded)) };
}

function attempt<T>(work: () => T): { readonly value: T } | { readonly error: unknown } {
  try {
    return { value: work() };
  } catch (error) {
    return { error };
  }
}
