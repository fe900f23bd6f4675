// The values of one `LiveKeys`. With a schema, readers get its outputs, and the cache gets the
// stored values, so that no transformation runs twice.
import type { CoxswainError } from '../../errors.ts';
import type { KvVersion } from '../../kv/index.ts';

/** A key whose present version cannot be used, or that is required and missing. */
interface IgnoredVersion {
  /** 0 for a missing key. */
  readonly revision: number;
  readonly error: CoxswainError;
}

export class LiveValues<In, Out> {
  readonly stored: Map<string, In> = new Map();
  /** Without a schema, it is the same map as `stored`. */
  readonly shown: Map<string, Out>;
  readonly ignored: Map<string, IgnoredVersion> = new Map();
  /** The number of keys in the list that the values began with. */
  listedCount = 0;
  readonly #fills: ReadonlyMap<string, Out> | undefined;

  /** Readers get `fills` in place of missing keys. It is undefined if there is no schema. */
  constructor(fills?: ReadonlyMap<string, Out>) {
    this.#fills = fills;
    this.shown = fills ? new Map(fills) : (this.stored as unknown as Map<string, Out>);
  }

  /** `checked` is `version` as the schema has read it, and has no error. */
  take({ content, deleted, key }: KvVersion<In>, checked: KvVersion<Out>): void {
    if (this.ignored.size > 0) this.ignored.delete(key);
    if (deleted) {
      this.stored.delete(key);
      const fill = this.#fills?.get(key);
      if (fill === undefined) this.shown.delete(key);
      else this.shown.set(key, fill);
    } else this.set(key, content as In, checked.content as Out);
  }

  /** Takes the value of the key from the first of these that has one. */
  keep(key: string, sources: readonly (LiveValues<In, Out> | undefined)[]): void {
    const source = sources.find((each) => each?.stored.has(key));
    if (source !== undefined)
      this.set(key, source.stored.get(key) as In, source.shown.get(key) as Out);
  }

  /** Leaves out the defaults of missing required keys, which would outlast their release. */
  withoutDefaults(defaults: LiveValues<In, Out> | undefined): Map<string, In> {
    const { ignored, stored } = this;
    const isDefault = (key: string) =>
      ignored.get(key)?.revision === 0 &&
      defaults?.stored.has(key) === true &&
      defaults.stored.get(key) === stored.get(key);
    const keys = [...ignored.keys()].filter(isDefault);
    return keys.length === 0 ? stored : new Map([...stored].filter(([key]) => !keys.includes(key)));
  }

  set(key: string, stored: In, shown: Out): void {
    this.stored.set(key, stored);
    if (this.shown !== (this.stored as unknown)) this.shown.set(key, shown);
  }
}
