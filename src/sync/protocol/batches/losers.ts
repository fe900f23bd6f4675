// Sends the records of conflicts that have a loser. A key's versions carry only the winner, so
// without its record a write that has lost would exist at no other site.
//
// A record travels like a version: with its transaction, or before the first page of a scan. After
// an upgrade, a site asks for all records once, and likewise for those of a namespace that has
// become shared or writable: see `taken-losers.ts`. A hub sends a record only to the devices that
// have written its sides. It gets the record back only after a restore, because it may have erased
// that record.
import { type SiteLog, siteNameOf, type Version } from '../../../versions/index.ts';
import { BatchBudget } from '../formats/batch-budget.ts';
import type { Checkpoint } from '../formats/checkpoint.ts';
import type { BatchLimits, SiteHeader } from '../formats/messages.ts';
import type { LoserReader, SyncMetadata } from '../metadata/sync-metadata.ts';

/** The losers for one peer. */
export class SentLosers {
  readonly #log: SiteLog;
  readonly #reader: LoserReader | undefined;
  readonly #peer: string;
  readonly #isForHub: boolean;
  /** The records that the peer has sent after this revision came from its present epoch. */
  readonly #echoesAfter: number;
  /** Set if the peer is a device. */
  readonly #writer: string | undefined;
  /** The namespaces of records, sorted. */
  readonly namespaces: readonly string[];

  constructor(
    metadata: SyncMetadata,
    { access, readOnly, site, takesLosers }: SiteHeader,
    shared: readonly string[],
  ) {
    const reader = takesLosers ? metadata.losers : undefined;
    this.#log = metadata.log;
    this.#reader = reader;
    this.#peer = siteNameOf(site);
    this.#isForHub = readOnly !== undefined;
    const origin = this.#isForHub ? metadata.recordOf(this.#peer).record?.origin : undefined;
    this.#echoesAfter = origin?.site === site ? origin.since : Infinity;
    this.#writer = access && this.#peer;
    this.namespaces = reader ? shared.map((each) => reader.recordsOf(each)).sort() : [];
  }

  /**
   * What to send for a version in the log. Undefined unless it is a record that the peer needs.
   * `isEcho`: its transaction came from the peer's present epoch.
   */
  inLog(version: Version, isEcho: boolean): Version | undefined {
    if (!this.namespaces.includes(version.namespace)) return undefined;
    const notVia = isEcho || !this.#isForHub ? this.#peer : undefined;
    return this.#reader?.toSend(version, { notVia, writer: this.#writer });
  }

  /** Begins a scan of records, if there may be any. See `LoserScan`. */
  scanAfter(since: number, whole: readonly string[]): Pick<Checkpoint, 'losers'> {
    const namespace = this.namespaces.find((each) => this.#log.sizeOf?.(each) !== 0);
    if (namespace === undefined) return {};
    const scan = { namespace, afterKey: '', since };
    return { losers: since > 0 && whole.length > 0 ? { ...scan, whole } : scan };
  }

  /** Continues the checkpoint's scan of records, if it has one. */
  read(
    checkpoint: Checkpoint,
    limits: BatchLimits,
  ): { readonly versions: readonly Version[]; readonly next: Checkpoint } {
    const { losers: scan, ...rest } = checkpoint;
    if (scan === undefined) return { versions: [], next: checkpoint };
    const budget = new BatchBudget(limits);
    const whole = new Set(scan.whole?.map((each) => this.#reader?.recordsOf(each)));
    const versions: Version[] = [];
    for (const namespace of this.namespaces.filter((each) => each >= scan.namespace)) {
      let afterKey = namespace === scan.namespace ? scan.afterKey : '';
      const since = whole.has(namespace) ? 0 : scan.since;
      for (const stored of this.#log.behind(namespace, afterKey)) {
        const notVia = stored.revision > this.#echoesAfter ? this.#peer : undefined;
        const filter = { notVia, writer: this.#writer };
        const sent = stored.revision > since ? this.#reader?.toSend(stored, filter) : undefined;
        if (sent && !budget.tryAdd([sent])) {
          return { versions, next: { ...rest, losers: { ...scan, namespace, afterKey } } };
        }
        if (sent) versions.push(sent);
        afterKey = stored.key;
      }
    }
    return { versions, next: rest };
  }
}
