// Asks a site for its keys and changes, as any program can: in JSON.
import type { SyncCarrier } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { decodeUtf8, encodeUtf8 } from '../../lib/encodings.ts';
import { siteNameOf, type Version, versionFromJson } from '../../versions/index.ts';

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

const ANSWER_MS = 30_000;

export class SourceReader {
  readonly #options: SourceReaderOptions;
  #address = 0;

  constructor(options: SourceReaderOptions) {
    this.#options = options;
  }

  /** A page of the keys as they are now. */
  page(behind: string, signal: AbortSignal): Promise<Shown> {
    const { namespace } = this.#options;
    return this.#ask({ type: 'list', namespace, behind }, 0, signal);
  }

  /**
   * The changes after a place. Waits for the first one, for `waitS` seconds at most. Rejects with
   * ERR_COMPACTED if the source no longer has that place.
   */
  changes({ mark, revision }: SourcePlace, waitS: number, signal: AbortSignal): Promise<Shown> {
    return this.#ask({ type: 'pull', after: revision, mark, wait: waitS }, waitS, signal);
  }

  async #ask(question: object, waitS: number, signal: AbortSignal): Promise<Shown> {
    const { addresses, carrier, prefixes, source } = this.#options;
    const address = addresses[this.#address % addresses.length] ?? '';
    const bytes = encodeUtf8(JSON.stringify({ ...question, prefixes }));
    try {
      const timeoutMs = waitS * 1000 + ANSWER_MS;
      const answer = await carrier.ask(source, address, bytes, { signal, timeoutMs });
      return this.#read(answer, address);
    } catch (error) {
      // Another member may do better.
      this.#address++;
      throw error;
    }
  }

  #read(bytes: Uint8Array, address: string): Shown {
    const answer: unknown = JSON.parse(decodeUtf8(bytes));
    const { behind, isMore, mark, revision, site, versions } = isPlainObject(answer) ? answer : {};
    const isWhole = typeof site === 'string' && Number.isSafeInteger(revision);
    if (!isWhole || !Array.isArray(versions)) {
      throw new CoxswainError('ERR_FRAME', `${address} gave an answer that lacks its versions`);
    }
    const { namespace, prefixes = [''], source } = this.#options;
    if (siteNameOf(site) !== source) {
      const message = `${address} belongs to the site ${siteNameOf(site)}, not to ${source}`;
      throw new CoxswainError('ERR_PEER_REFUSED', message);
    }
    // Earlier releases ignore the prefixes, and changes are those of all namespaces.
    const isWanted = (version: Version) =>
      version.namespace === namespace && prefixes.some((prefix) => version.key.startsWith(prefix));
    return {
      site,
      revision: revision as number,
      mark: typeof mark === 'number' ? mark : undefined,
      isMore: isMore === true,
      versions: versions.map(versionFromJson).filter(isWanted),
      behind: typeof behind === 'string' ? behind : undefined,
    };
  }
}
