// A secondary index over the values of a namespace. It lives in one process and is not replicated,
// so each release of a host can index what it likes.
import type { Clock, ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  HostMistakes,
  outageOf,
  pause,
  silentLogger,
  systemClock,
  withWaitOptions,
} from '../../host/index.ts';
import {
  ANYTHING,
  checkArgument,
  checkOptions,
  FUNCTION,
  guard,
  isObject,
  type Rule,
  type Rules,
  TEXT,
  WAIT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { asError, withoutData } from '../../lib/error-helpers.ts';
import { isRefusal } from '../client/failure-log.ts';
import { KeyFollower } from '../client/key-follower.ts';
import { KvClient } from '../client/kv-client.ts';
import { revisionQuery } from '../client/revision-query.ts';
import type { KvVersion } from '../client/value-codec.ts';
import { IndexEntries, type IndexEntry } from './index-entries.ts';

/** The options of `KeyIndex.open`. `signal` and `timeoutMs` limit only the wait for the keys. */
export interface KeyIndexOptions<V> extends WaitOptions {
  /**
   * Returns the terms under which a key is listed. Undefined and null stand for none. Terms sort as
   * text, so pad numbers with zeros. If it throws, that key is in `skipped`.
   */
  readonly terms: (value: V, key: string) => IndexTerm | readonly IndexTerm[];
  /** Only keys with this prefix are indexed. Default: all in the namespace. */
  readonly prefix?: string;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'after'> | undefined;
}

/** A term for a `KeyIndex`, or the absence of one. */
export type IndexTerm = string | null | undefined;

/** The options of `KeyIndex.find`. */
export interface IndexFindOptions extends ReadOptions {
  /** Only keys after this one: the last of the previous page. */
  readonly after?: string | undefined;
  /** Default: no limit. */
  readonly limit?: number | undefined;
}

/** The options of `KeyIndex.range`. An entry must meet all conditions. */
export interface IndexRangeOptions extends ReadOptions {
  /** The term begins with this. */
  readonly prefix?: string;
  /** The term is this one, or sorts after it. */
  readonly from?: string;
  /** The term sorts before this one. */
  readonly before?: string;
  /** Only entries after this one: the last of the previous page. */
  readonly after?: IndexEntry | undefined;
  /** Default: no limit. */
  readonly limit?: number | undefined;
}

const TIMEOUT_MS = 30_000;
const POLL_MS = 2;
const CLIENT: Rule = { accepted: 'a KvClient', accepts: (value) => value instanceof KvClient };
const ENTRY: Rule = {
  accepted: 'an entry from an earlier call, { term, key }',
  accepts: (value) =>
    isObject(value) && ['term', 'key'].every((name) => TEXT.accepts(Reflect.get(value, name))),
};
const OPEN: Rules = { ...WAIT, terms: FUNCTION, prefix: guard(TEXT), clock: withMethods('after') };
const FIND: Rules = { ...WAIT, consistency: ANYTHING, after: TEXT, limit: wholeNumber(0) };
const RANGE: Rules = {
  ...FIND,
  after: ENTRY,
  prefix: guard(TEXT),
  from: guard(TEXT),
  before: guard(TEXT),
};

/**
 * A secondary index: finds keys by what is in their values. Queries are linearizable unless their
 * `consistency` says otherwise, so they include every write that was acknowledged before.
 *
 * ```ts
 * import { openCluster } from 'coxswain/cluster';
 * import { KeyIndex } from 'coxswain/kv';
 *
 * const cluster = await openCluster({ data: ':memory:' });
 * const users = cluster.keys<{ city: string }>('users');
 * const byCity = await KeyIndex.open(users, { terms: (user) => user.city });
 * await users.set('ann', { city: 'Oslo' });
 * console.log(await byCity.find('Oslo')); // [ 'ann' ]
 * await cluster.close();
 * ```
 */
export class KeyIndex<V> implements Disposable {
  readonly #client: KvClient<V, never>;
  readonly #namespace: string;
  readonly #terms: KeyIndexOptions<V>['terms'];
  readonly #clock: Pick<Clock, 'after'>;
  readonly #mistakes = new HostMistakes(silentLogger);
  readonly #follower: KeyFollower<V>;
  #entries = new IndexEntries();

  /**
   * Indexes the present keys, and follows their changes until it is closed. The client needs its
   * option `machine`. Rejects with ERR_INVALID_OPTION, or with ERR_TIMEOUT, by default after 30 s.
   */
  static async open<V>(
    client: KvClient<V, never>,
    options: KeyIndexOptions<V>,
  ): Promise<KeyIndex<V>> {
    checkArgument('KeyIndex.open: client', client, CLIENT);
    checkOptions('KeyIndex.open', options, OPEN);
    checkArgument('KeyIndex.open: terms', options.terms, FUNCTION);
    const index = new KeyIndex(client, options);
    try {
      await index.#query('KeyIndex.open', options, () => undefined);
      return index;
    } catch (error) {
      index.close();
      throw error;
    }
  }

  private constructor(client: KvClient<V, never>, options: KeyIndexOptions<V>) {
    const { clock = systemClock, prefix = '', terms } = options;
    const { namespace } = KvClient.partsOf(client, 'KeyIndex');
    this.#client = client;
    this.#namespace = namespace;
    this.#terms = terms;
    this.#clock = clock;
    this.#follower = new KeyFollower('KeyIndex', {
      client,
      prefix,
      clock: { after: (ms, run) => clock.after(ms, run), now: () => systemClock.now() },
      copy: {
        replace: async (versions) => {
          const entries = new IndexEntries();
          for await (const version of versions) this.#add(entries, version);
          this.#entries = entries;
        },
        apply: (versions) => {
          for (const version of versions) this.#add(this.#entries, version);
        },
        // Queries report it: they reject with a refusal, and name any other error if they time out.
        failed: (error) => {
          if (isRefusal(error) || !(error instanceof CoxswainError)) this.#follower.end(error);
        },
      },
    });
    this.#follower.ended.addEventListener('abort', () => {
      this.#entries = new IndexEntries();
    });
  }

  /** The keys that the index lacks, because a value cannot be decoded or `terms` has failed. */
  get skipped(): ReadonlyMap<string, Error> {
    return new Map(this.#entries.skipped);
  }

  /** Returns the keys that have this term, in ascending order. */
  async find(term: string, options: IndexFindOptions = {}): Promise<string[]> {
    checkArgument('find: term', term, TEXT);
    checkOptions('find', options, FIND);
    const { after: key, limit = Number.POSITIVE_INFINITY } = options;
    const after = key === undefined ? undefined : { term, key };
    return this.#query('find', options, (entries) =>
      entries.select(term, after, (each) => each === term, limit).map((entry) => entry.key),
    );
  }

  /** Returns the entries in a range of terms, sorted by term and then by key. */
  async range(options: IndexRangeOptions = {}): Promise<IndexEntry[]> {
    checkOptions('range', options, RANGE);
    const { after, before, from = '', limit = Number.POSITIVE_INFINITY, prefix = '' } = options;
    const [, first = ''] = [from, prefix].sort();
    const fits = (term: string) =>
      term.startsWith(prefix) && (before === undefined || term < before);
    return this.#query('range', options, (entries) => entries.select(first, after, fits, limit));
  }

  /** Frees the entries. Later queries reject with ERR_CLOSED, as they do once the member closes. */
  close(): void {
    const details = { outcome: 'not-applied' } as const;
    this.#follower.end(new CoxswainError('ERR_CLOSED', 'the index was closed', details));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Reads the revision of the keys, and answers once the entries include it. */
  #query<T>(call: string, options: ReadOptions, answer: (entries: IndexEntries) => T): Promise<T> {
    const { consistency, signal: given, timeoutMs = TIMEOUT_MS } = options;
    const follower = this.#follower;
    const cause = () => follower.failure ?? outageOf(this.#client.proposer);
    const limits = { clock: this.#clock, closing: follower.ended, cause };
    const query = revisionQuery(this.#namespace);
    return withWaitOptions(call, { signal: given, timeoutMs }, limits, async (signal) => {
      const read = { consistency, signal, timeoutMs };
      const { revision } = await this.#client.proposer.read(query, read);
      while (!follower.includes(revision)) {
        await pause(this.#clock, POLL_MS, signal);
        signal.throwIfAborted();
      }
      return answer(this.#entries);
    });
  }

  #add(entries: IndexEntries, { content, deleted, error, key }: KvVersion<V>): void {
    try {
      if (error !== undefined) throw error;
      entries.set(key, deleted ? [] : termsIn(this.#terms(content as V, key)));
    } catch (thrown) {
      entries.set(key, []);
      entries.skipped.set(key, asError(thrown));
      const message = `a KeyIndex of '${this.#namespace}' lacks keys; see its property skipped`;
      const { original, text } = withoutData(thrown);
      const why = `the key '${key}' cannot be indexed: ${text}`;
      this.#mistakes.tell(message, new CoxswainError('ERR_VERSION_RECORD', why, { original }));
    }
  }
}

function termsIn(given: unknown): readonly string[] {
  const all: readonly unknown[] = Array.isArray(given) ? given : [given];
  const terms: readonly unknown[] = all.filter((term) => term !== undefined && term !== null);
  for (const term of terms) checkArgument('KeyIndex: a result of terms', term, TEXT);
  return terms as readonly string[];
}
