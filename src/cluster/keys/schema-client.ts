// A `KvClient` whose values pass a schema, when they are written and when they are read. A codec
// could not do that, because a schema may be asynchronous, and an error should name the key.
import type { Clock } from '../../contracts/index.ts';
import { Interruptible, isThenable, type StandardSchema } from '../../host/index.ts';
import {
  byteValues,
  type GetOptions,
  type HistoryOptions,
  jsonValues,
  KvClient,
  type KvClientOptions,
  type KvEvent,
  type KvList,
  type KvVersion,
  type ListOptions,
  type ValueCodec,
  type Watched,
  type WatchOptions,
  type WriteOptions,
  type Written,
} from '../../kv/index.ts';
import { checkArgument, TEXT, withMethods } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { Version } from '../../versions/index.ts';
import { type MaybeAsync, ValueSchema } from './value-schema.ts';
import type { WriteOrder } from './write-order.ts';

export interface SchemaClientParts<In, Out> {
  readonly schema: StandardSchema<In, Out>;
  readonly order: WriteOrder;
  readonly clock: Clock;
}

export class SchemaClient<In, Out> extends KvClient<Out, In> {
  readonly #schema: ValueSchema<In, Out>;
  readonly #order: WriteOrder;
  readonly #namespace: string;
  readonly #codec: ValueCodec<In>;
  /** Reads the values as they are stored. */
  readonly #stored: KvClient<In>;
  /** Writes what the schema has encoded. */
  readonly #bytes: KvClient<Uint8Array>;

  constructor(options: KvClientOptions<In>, parts: SchemaClientParts<In, Out>) {
    const { codec = jsonValues<In>(), namespace } = options;
    checkArgument('keys: codec', codec, withMethods('encode', 'decode'));
    const schema = new ValueSchema(parts.schema, namespace, parts.clock);
    super({ ...options, codec: forIndexes(codec, schema) });
    this.#schema = schema;
    this.#order = parts.order;
    this.#namespace = namespace;
    this.#codec = codec;
    this.#stored = new KvClient({ ...options, codec });
    this.#bytes = new KvClient({ ...options, codec: { ...byteValues(), ...typeOf(codec) } });
  }

  /** A transaction converts values with these. */
  get format(): { readonly codec: ValueCodec<In>; readonly schema: ValueSchema<In, Out> } {
    return { codec: this.#codec, schema: this.#schema };
  }

  override async get(key: string, options?: GetOptions): Promise<Version<Out> | undefined> {
    const stored = await this.#stored.get(key, options);
    const version = stored && (await this.#schema.read(stored));
    if (version?.error !== undefined) throw version.error;
    return version;
  }

  override set(key: string, value: In, options?: WriteOptions): Promise<Written> {
    return this.#put('set', key, value, options);
  }

  override update(key: string, value: In, options?: WriteOptions): Promise<Written> {
    return this.#put('update', key, value, options);
  }

  override delete(key: string, options?: WriteOptions): Promise<Written> {
    return this.#send('delete', undefined, options, (_, left) => this.#stored.delete(key, left));
  }

  /** The earlier version may be from before the schema, or from another program. */
  override async rollback(key: string, version: number, options?: WriteOptions): Promise<Written> {
    checkArgument('rollback: key', key, TEXT);
    const check = async () => {
      const { signal, timeoutMs } = options ?? {};
      const earlier = await this.#stored.get(key, { version, signal, timeoutMs });
      if (earlier?.deleted === false)
        await this.#schema.check('rollback', key, earlier.content, 'stored');
    };
    // The write itself refuses what is no version number.
    const checked =
      Number.isSafeInteger(version) && version > 0 ? this.#order.check(check) : undefined;
    const send = (_: unknown, left?: WriteOptions) => this.#stored.rollback(key, version, left);
    return this.#send('rollback', checked, options, send);
  }

  override async history(
    key: string,
    options?: HistoryOptions,
  ): Promise<readonly KvVersion<Out>[]> {
    return this.#schema.readAll(await this.#stored.history(key, options));
  }

  override list(...args: [] | [prefix: string, options?: ListOptions]): KvList<Out> {
    const stored = this.#stored.list(...args);
    const list = mapped(stored, (version) => this.#schema.read(version));
    return Object.assign(list, { revision: () => stored.revision() });
  }

  override watch(
    what: Watched,
    options?: WatchOptions,
  ): AsyncGenerator<KvEvent<Out>, void, undefined> {
    return mapped(this.#stored.watch(what, options), async (event) => {
      return { ...event, versions: await this.#schema.readAll(event.versions) };
    });
  }

  async #put(
    call: 'set' | 'update',
    key: string,
    value: In,
    options: WriteOptions | undefined,
  ): Promise<Written> {
    checkArgument(`${call}: key`, key, TEXT);
    const checked = this.#order.check(() => this.#schema.encode(call, key, value, this.#codec));
    return this.#send(call, checked, options, (bytes, left) => this.#bytes[call](key, bytes, left));
  }

  #send<T>(
    call: string,
    checked: MaybeAsync<T>,
    options: WriteOptions | undefined,
    send: (checked: T, options: WriteOptions | undefined) => Promise<Written>,
  ): Promise<Written> {
    return this.#order.send({ call, namespace: this.#namespace, checked, options, send });
  }
}

function mapped<T, U>(
  items: AsyncGenerator<T, void, undefined>,
  map: (item: T) => MaybeAsync<U>,
): AsyncGenerator<U, void, undefined> {
  async function* all(): AsyncGenerator<U, void, undefined> {
    for await (const item of items) yield map(item);
  }
  return new Interruptible(all(), () => void items.return());
}

/** A `KeyIndex` takes the codec of its client, and decodes synchronously. */
function forIndexes<In, Out>(codec: ValueCodec<In>, schema: ValueSchema<In, Out>): ValueCodec<Out> {
  const decode = (bytes: Uint8Array) => {
    const output = schema.readValue('it fails the schema', codec.decode(bytes));
    if (!isThenable(output)) return output;
    output.then(undefined, () => undefined);
    throw invalidArgument('an index needs a synchronous schema');
  };
  return { ...typeOf(codec), encode: (value) => codec.encode(value as unknown as In), decode };
}

function typeOf({ contentType }: Pick<ValueCodec<never>, 'contentType'>): { contentType?: string } {
  return contentType === undefined ? {} : { contentType };
}
