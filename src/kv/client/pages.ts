// Reads many keys page by page, all as they were at one revision. It holds one page at a time.
import type { ReadOptions } from '../../contracts/index.ts';
import type { Interrupt } from '../../host/index.ts';
import type { Version } from '../../versions/index.ts';
import type { KvAnswer, KvQuery } from '../commands/commands.ts';
import type { KvProposer } from './propose-writes.ts';
import { readAtRevision } from './read-at-revision.ts';

/** The number of keys on the first page, which shows how long the values are. */
const FIRST_KEYS = 100;
const MAX_KEYS = 1000;
/** Roughly how many bytes the values of a page should take. */
const PAGE_BYTES = 4 * 1024 * 1024;
/** A machine returns no more versions than this, whatever the limit. */
const MAX_VERSIONS = 10_000;

export interface PagesOptions {
  readonly proposer: KvProposer;
  readonly namespace: string;
  readonly prefix: string;
  /** True: `prefix` is a whole key, and only that key is read. */
  readonly isKey?: boolean;
  /** Read the keys as they were at this revision. Undefined for the present state. */
  readonly revision?: number | undefined;
  readonly read: Omit<ReadOptions, 'signal'>;
}

export class Pages {
  readonly #options: PagesOptions;
  readonly #interrupt: Interrupt;
  #revision: Promise<number> | undefined;
  /** The first page, until `all` returns it. */
  #first: KvAnswer | undefined;

  constructor(options: PagesOptions, interrupt: Interrupt) {
    this.#options = options;
    this.#interrupt = interrupt;
  }

  /** The revision at which all keys are read. */
  revision(): Promise<number> {
    this.#revision ??= this.#begin();
    return this.#revision;
  }

  async *all(): AsyncGenerator<KvAnswer, void, undefined> {
    const revision = await this.revision();
    let page = this.#first;
    this.#first = undefined;
    while (page !== undefined) {
      yield { ...page, revision };
      const after = page.versions.at(-1)?.key;
      if (!page.more || after === undefined) return;
      page = await this.#read(keysAfter(page), { after, revision });
    }
  }

  async #begin(): Promise<number> {
    this.#first = await this.#read(FIRST_KEYS, {});
    return this.#options.revision ?? this.#first.revision;
  }

  #read(limit: number, from: { readonly after?: string; readonly revision?: number }) {
    const { isKey, namespace, prefix, proposer, read, revision: at } = this.#options;
    const earlier = at === undefined ? {} : { revision: at };
    const query: Extract<KvQuery, { type: 'get' | 'list' }> =
      isKey === true
        ? { type: 'get', namespace, key: prefix }
        : { type: 'list', namespace, prefix, limit, ...earlier, ...from };
    return this.#interrupt.during((signal) => readAtRevision(proposer, query, { ...read, signal }));
  }
}

/** Reads up to `limit` versions. Over HTTP, a page of long versions ends before its limit. */
export async function readHistory(
  proposer: KvProposer,
  query: KvQuery & { readonly type: 'history' },
  read: ReadOptions,
): Promise<readonly Version[]> {
  const found: Version[] = [];
  for (let next = query; ;) {
    const { more, versions } = await proposer.read(next, read);
    found.push(...versions);
    const last = versions.at(-1)?.version;
    const limit = Math.min(query.limit, MAX_VERSIONS) - found.length;
    if (!more || last === undefined || limit <= 0) return found;
    next = { ...query, limit, [query.after === undefined ? 'before' : 'after']: last };
  }
}

/** The number of keys to read on the next page. */
function keysAfter({ versions }: KvAnswer): number {
  const bytes = versions.reduce((sum, { content }) => sum + (content?.length ?? 0), 1);
  return Math.max(1, Math.min(MAX_KEYS, Math.floor((PAGE_BYTES * versions.length) / bytes)));
}
