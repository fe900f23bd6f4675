// An observer's client for a site's JSON API: it lists keys and pulls changes. The API uses the
// wire names `meet` (handshake), `mark` (history hash) and `behind` (the key before a page).
import type { Clock, SyncCarrier } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { encodeUtf8 } from '../../lib/encodings.ts';
import { siteNameOf, type Version, versionFromJson } from '../../versions/index.ts';
import { isSiteId } from '../../versions/internal.ts';
import { MemoryBudget } from '../codec/memory-budget.ts';
import { parseJson } from '../codec/parse-json.ts';
import { type FailureDetector, RequestTuning, SiteConnection } from '../connection/index.ts';
import { isCount, MAX_PREFIXES, MAX_READER_BYTES, matcherOf } from '../protocol/index.ts';

/** A position in the source's log. */
export interface SourceCheckpoint {
  /** The site with its epoch, which changes when the site knows that it was restored. */
  readonly site: string;
  readonly revision: number;
  /** The hash of the log up to `revision`. It also reveals an unannounced restore. */
  readonly historyHash: number | undefined;
}

export interface SourceResponse extends SourceCheckpoint {
  readonly isMore: boolean;
  readonly versions: readonly Version[];
  /** The last key of a page. */
  readonly afterKey: string | undefined;
}

export interface SourceReaderOptions {
  readonly source: string;
  readonly addresses: readonly string[];
  readonly carrier: SyncCarrier;
  readonly namespace: string;
  readonly prefixes?: readonly string[] | undefined;
}

/** The maximum number of keys in one response. */
const BATCH_KEYS = 1000;
/**
 * The long polling time after a failure. It is short, but not 0: only a long poll makes the member
 * check that it is still connected to its cluster.
 */
const PROBE_MS = 1000;

export class SourceReader {
  readonly #options: SourceReaderOptions;
  readonly #connection: SiteConnection;
  readonly #tuning = new RequestTuning(1, PROBE_MS);
  readonly #budget = new MemoryBudget();
  readonly #matches: (key: string) => boolean;
  /** Undefined if there are more than a source accepts. All keys are then transferred. */
  readonly #sentPrefixes: readonly string[] | undefined;

  constructor(options: SourceReaderOptions, clock: Clock, failureDetector: FailureDetector) {
    const { addresses, carrier, prefixes, source: site } = options;
    this.#options = options;
    this.#connection = new SiteConnection({ addresses, carrier, clock, failureDetector, site });
    this.#matches = matcherOf(prefixes ?? ['']);
    this.#sentPrefixes = prefixes && areSendable(prefixes) ? prefixes : undefined;
  }

  /** Reads a page of the current keys. */
  page(afterKey: string, signal: AbortSignal): Promise<SourceResponse> {
    const { namespace } = this.#options;
    return this.#request({ type: 'list', namespace, behind: afterKey }, 0, signal);
  }

  /**
   * Reads the changes after a checkpoint, long polling for up to `waitMs`. Rejects with
   * ERR_COMPACTED if the source no longer has that checkpoint.
   */
  changes(
    { historyHash, revision }: SourceCheckpoint,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<SourceResponse> {
    const { namespace } = this.#options;
    return this.#request(
      { type: 'pull', namespace, after: revision, mark: historyHash },
      waitMs,
      signal,
    );
  }

  async #request(body: object, waitMs: number, signal: AbortSignal): Promise<SourceResponse> {
    const tuning = this.#tuning;
    const limit = tuning.size.limit(BATCH_KEYS);
    const encode = (ms: number) => {
      const wait = ms === 0 ? 0 : Math.max(1, Math.floor(ms / 1000));
      return encodeUtf8(JSON.stringify({ ...body, limit, wait, prefixes: this.#sentPrefixes }));
    };
    const decode = (response: Uint8Array, address: string) => this.#read(response, address);
    const handshake = { encode: () => encodeUtf8('{"type":"meet"}'), decode: () => null, signal };
    const request = { encode, decode, signal, tuning, size: limit, waitMs, handshake };
    try {
      return await this.#connection.requestBatch(request);
    } catch (error) {
      const { code } = (error ?? {}) as Partial<CoxswainError>;
      if (code !== 'ERR_COMMAND_TOO_LARGE' || limit === 1) throw error;
      // Values can be many times as long in JSON, or as objects.
      tuning.size.failed(limit);
      return this.#request(body, waitMs, signal);
    }
  }

  #read(bytes: Uint8Array, address: string): SourceResponse {
    const response = parseJson(bytes, this.#budget.alone());
    const fields = isPlainObject(response) ? response : {};
    const { behind: afterKey, isMore, mark: historyHash, revision, site, versions } = fields;
    const isWhole = typeof site === 'string' && isSiteId(site) && isCount(revision);
    if (!isWhole || !Array.isArray(versions)) {
      throw new CoxswainError('ERR_FRAME', `${address} sent a response without versions`);
    }
    const { namespace, source } = this.#options;
    if (siteNameOf(site) !== source) {
      const message = `${address} belongs to the site ${siteNameOf(site)}, not to ${source}`;
      throw new CoxswainError('ERR_PEER_REFUSED', message);
    }
    // Earlier releases ignore the prefixes, and a pull returns the changes of all namespaces.
    const isWanted = (version: Version) =>
      version.namespace === namespace && this.#matches(version.key);
    return {
      site,
      revision,
      historyHash: isCount(historyHash) ? historyHash : undefined,
      isMore: isMore === true,
      versions: versions.map(versionFromJson).filter(isWanted),
      afterKey: typeof afterKey === 'string' ? afterKey : undefined,
    };
  }
}

/** Half of a request is left for its other fields. */
function areSendable(prefixes: readonly string[]): boolean {
  if (prefixes.length > MAX_PREFIXES) return false;
  return encodeUtf8(JSON.stringify(prefixes)).length <= MAX_READER_BYTES / 2;
}
