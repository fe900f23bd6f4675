// Asks a site for its keys and changes, as any program can: in JSON.
import type { Clock, SyncCarrier } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { encodeUtf8 } from '../../lib/encodings.ts';
import { isSiteId, siteNameOf, type Version, versionFromJson } from '../../versions/index.ts';
import { MemoryBudget, parseJson } from '../engine/index.ts';
import { type Contact, Lane, Line } from '../line/index.ts';
import { MAX_PREFIXES, MAX_READER_BYTES, matcherOf } from '../stream/index.ts';

/** A place in the log of the source. */
export interface SourcePlace {
  /** The site with its epoch, which changes when the site knows that it was restored. */
  readonly site: string;
  readonly revision: number;
  /** The fingerprint of the history up to there. It also shows a restore that nobody announced. */
  readonly mark: number | undefined;
}

export interface Shown extends SourcePlace {
  readonly isMore: boolean;
  readonly versions: readonly Version[];
  /** The last key of a page. */
  readonly behind: string | undefined;
}

export interface SourceReaderOptions {
  readonly source: string;
  readonly addresses: readonly string[];
  readonly carrier: SyncCarrier;
  readonly namespace: string;
  readonly prefixes?: readonly string[] | undefined;
}

/** The most keys in one answer. */
const BATCH_KEYS = 1000;
/** After a failure, the answer is wanted soon. Only a request that waits tests the member. */
const PROBE_MS = 1000;

export class SourceReader {
  readonly #options: SourceReaderOptions;
  readonly #line: Line;
  readonly #lane = new Lane(1, PROBE_MS);
  readonly #budget = new MemoryBudget();
  readonly #matches: (key: string) => boolean;
  /** Undefined if there are more than a source accepts. All keys travel then. */
  readonly #sentPrefixes: readonly string[] | undefined;

  constructor(options: SourceReaderOptions, clock: Clock, contact: Contact) {
    const { addresses, carrier, prefixes, source: site } = options;
    this.#options = options;
    this.#line = new Line({ addresses, carrier, clock, contact, site });
    this.#matches = matcherOf(prefixes ?? ['']);
    this.#sentPrefixes = prefixes && areSendable(prefixes) ? prefixes : undefined;
  }

  /** A page of the keys as they are now. */
  page(behind: string, signal: AbortSignal): Promise<Shown> {
    const { namespace } = this.#options;
    return this.#ask({ type: 'list', namespace, behind }, 0, signal);
  }

  /**
   * The changes after a place. Waits for the first one, for `waitMs` at most. Rejects with
   * ERR_COMPACTED if the source no longer has that place.
   */
  changes({ mark, revision }: SourcePlace, waitMs: number, signal: AbortSignal): Promise<Shown> {
    const { namespace } = this.#options;
    return this.#ask({ type: 'pull', namespace, after: revision, mark }, waitMs, signal);
  }

  async #ask(question: object, waitMs: number, signal: AbortSignal): Promise<Shown> {
    const lane = this.#lane;
    const limit = lane.size.limit(BATCH_KEYS);
    const encode = (ms: number) => {
      const wait = ms === 0 ? 0 : Math.max(1, Math.floor(ms / 1000));
      return encodeUtf8(JSON.stringify({ ...question, limit, wait, prefixes: this.#sentPrefixes }));
    };
    const decode = (answer: Uint8Array, address: string) => this.#read(answer, address);
    const handshake = { encode: () => encodeUtf8('{"type":"meet"}'), decode: () => null, signal };
    const request = { encode, decode, signal, lane, size: limit, waitMs, handshake };
    try {
      return await this.#line.askBatch(request);
    } catch (error) {
      const { code } = (error ?? {}) as Partial<CoxswainError>;
      if (code !== 'ERR_COMMAND_TOO_LARGE' || limit === 1) throw error;
      // Values can be many times as long in JSON, or as objects.
      lane.size.failed(limit);
      return this.#ask(question, waitMs, signal);
    }
  }

  #read(bytes: Uint8Array, address: string): Shown {
    const answer = parseJson(bytes, this.#budget.alone());
    const { behind, isMore, mark, revision, site, versions } = isPlainObject(answer) ? answer : {};
    const isWhole = typeof site === 'string' && isSiteId(site) && isCount(revision);
    if (!isWhole || !Array.isArray(versions)) {
      throw new CoxswainError('ERR_FRAME', `${address} gave an answer that lacks its versions`);
    }
    const { namespace, source } = this.#options;
    if (siteNameOf(site) !== source) {
      const message = `${address} belongs to the site ${siteNameOf(site)}, not to ${source}`;
      throw new CoxswainError('ERR_PEER_REFUSED', message);
    }
    // Earlier releases ignore the prefixes, and changes are those of all namespaces.
    const isWanted = (version: Version) =>
      version.namespace === namespace && this.#matches(version.key);
    return {
      site,
      revision,
      mark: isCount(mark) ? mark : undefined,
      isMore: isMore === true,
      versions: versions.map(versionFromJson).filter(isWanted),
      behind: typeof behind === 'string' ? behind : undefined,
    };
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Half of a request is left for its other fields. */
function areSendable(prefixes: readonly string[]): boolean {
  if (prefixes.length > MAX_PREFIXES) return false;
  return encodeUtf8(JSON.stringify(prefixes)).length <= MAX_READER_BYTES / 2;
}
