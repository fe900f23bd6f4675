// The values of one `LiveKeys`. With a schema, readers get its outputs, and the cache gets the
// stored values, so that no transformation runs twice.
import type { CoxswainError } from '../../errors.ts';
import { isThenable } from '../../host/index.ts';
import type { KvVersion } from '../../kv/index.ts';
import type { ValueSchema } from './value-schema.ts';

/** A key whose present version cannot be used. */
interface IgnoredVersion {
  readonly revision: number;
  readonly error: CoxswainError;
}

export class LiveValues<In, Out> {
  readonly stored: Map<string, In>;
  /** Without a schema, it is the same map as `stored`. */
  readonly shown: Map<string, Out>;
  readonly ignored: Map<string, IgnoredVersion> = new Map();

  constructor(hasSchema: boolean, stored: Map<string, In> = new Map()) {
    this.stored = stored;
    this.shown = hasSchema ? new Map() : (stored as unknown as Map<string, Out>);
  }

  /** Checks the values of a cache or of the defaults. `refused` hears of those that it drops. */
  static async checked<In, Out>(
    stored: Map<string, In>,
    schema: ValueSchema<In, Out> | undefined,
    subjectOf: (key: string) => string,
    refused: (error: unknown) => void,
  ): Promise<LiveValues<In, Out>> {
    const values = new LiveValues<In, Out>(schema !== undefined, stored);
    if (schema === undefined) return values;
    for (const [key, value] of stored) {
      try {
        const output = schema.readValue(subjectOf(key), value);
        values.shown.set(key, isThenable(output) ? await output : output);
      } catch (error) {
        stored.delete(key);
        refused(error);
      }
    }
    return values;
  }

  /** `checked` is `version` as the schema has read it, and has no error. */
  take({ content, deleted, key }: KvVersion<In>, checked: KvVersion<Out>): void {
    if (this.ignored.size > 0) this.ignored.delete(key);
    if (deleted) {
      this.stored.delete(key);
      this.shown.delete(key);
    } else this.#set(key, content as In, checked.content as Out);
  }

  /** Takes the value of the key from the first of these that has one. */
  keep(key: string, sources: readonly (LiveValues<In, Out> | undefined)[]): void {
    const source = sources.find((each) => each?.stored.has(key));
    if (source !== undefined)
      this.#set(key, source.stored.get(key) as In, source.shown.get(key) as Out);
  }

  #set(key: string, stored: In, shown: Out): void {
    this.stored.set(key, stored);
    if (this.shown !== (this.stored as unknown)) this.shown.set(key, shown);
  }
}
