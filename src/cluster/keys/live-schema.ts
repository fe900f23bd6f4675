// The option `schema` or `schemas` of `live`: which schema checks a key, and which keys have a
// value even while they are missing.
import type { Clock } from '../../contracts/index.ts';
import { isThenable, SCHEMA, type StandardSchema } from '../../host/index.ts';
import type { KvVersion } from '../../kv/index.ts';
import { checkArgument } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { KeySchemas } from './live-keys.ts';
import { type MaybeAsync, ValueSchema } from './value-schema.ts';

export interface SchemaOptions<In, Out> {
  readonly schema?: StandardSchema<In, Out> | undefined;
  readonly schemas?: KeySchemas | undefined;
}

export class LiveSchema<In, Out> {
  readonly #common: ValueSchema<In, Out> | undefined;
  readonly #byKey = new Map<string, ValueSchema<In, Out>>();

  /** Throws ERR_INVALID_OPTION. */
  constructor({ schema, schemas }: SchemaOptions<In, Out>, namespace: string, clock: Clock) {
    if (schema && schemas) throw invalidArgument('live: give either schema or schemas, not both');
    this.#common = schema && new ValueSchema(schema, namespace, clock);
    for (const [key, each] of Object.entries(schemas ?? {})) {
      checkArgument(`live: schemas['${key}']`, each, SCHEMA);
      this.#byKey.set(key, new ValueSchema(each as StandardSchema<In, Out>, namespace, clock));
    }
  }

  get isEmpty(): boolean {
    return this.#common === undefined && this.#byKey.size === 0;
  }

  /** Like `ValueSchema.read`. */
  read(version: KvVersion<In>): MaybeAsync<KvVersion<Out>> {
    return this.#of(version.key)?.read(version) ?? (version as unknown as KvVersion<Out>);
  }

  readAll(versions: readonly KvVersion<In>[]): MaybeAsync<readonly KvVersion<Out>[]> {
    const all = versions.map((version) => this.read(version));
    return all.some(isThenable) ? Promise.all(all) : (all as KvVersion<Out>[]);
  }

  /** Like `ValueSchema.readValue`. */
  readValue(subject: string, key: string, value: In): MaybeAsync<Out> {
    const schema = this.#of(key);
    return schema === undefined ? (value as unknown as Out) : schema.readValue(subject, value);
  }

  /**
   * A Standard Schema shows its default only as its output for `undefined`. A key whose schema
   * refuses `undefined` is required.
   */
  async absentKeys(): Promise<{ defaults: ReadonlyMap<string, Out>; required: readonly string[] }> {
    const entryOf = async ([key, schema]: [string, ValueSchema<In, Out>]) =>
      [key, await schema.readValue(key, undefined)] as const;
    const results = await Promise.allSettled([...this.#byKey].map(entryOf));
    const entries = results.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    return {
      defaults: new Map(entries.filter(([, value]) => value !== undefined)),
      required: [...this.#byKey.keys()].filter((_, at) => results[at]?.status === 'rejected'),
    };
  }

  #of(key: string): ValueSchema<In, Out> | undefined {
    return this.#common ?? this.#byKey.get(key);
  }
}
