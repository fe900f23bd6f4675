// What this member knows about a peer besides what is stored: it is lost in a crash, and that does
// no harm.
import type { Checkpoint, SiteHeader } from '../../stream/index.ts';

/** Where this site stands in the peer's log, if that is further than what is stored. */
interface Unstored {
  readonly place: Checkpoint;
  /** The revision of the stored record that it goes on from. A later record counts instead. */
  readonly revision: number;
}

export class Peer {
  /** Its name, without the epoch. */
  readonly site: string;
  /** See `SyncPeer.unsharedNamespaces`. */
  readonly unshared: readonly string[];
  /** The last warning about namespaces that only one of the sites replicates. */
  gapWarning: string | undefined;
  unstored: Unstored | undefined;
  /** What the peer last said about itself. */
  standing: SiteHeader | undefined;
  /** This site does not recognise its place in the peer's memory, and has to see earlier ones. */
  wantsMarks = false;
  /** The peer wants to see earlier places of this site in its log. */
  owesMarks = false;
  /** When the peer was last heard, by the clock of this process. Undefined: not since the start. */
  heardMs: number | undefined;
  /** This member is storing that the peer is not silent any more. */
  isEndingSilence = false;
  /** By how much its clock is ahead of the one here, in ms. */
  clockOffsetMs = 0;
  /** The peer has taken everything up to this revision of the log here. */
  acknowledged = 0;
  /** Up to this revision there is nothing that the peer lacks, although it has not taken it. */
  checked = 0;
  /** The last batch from the peer was not all that it had, or could not be taken. */
  hasMore = false;
  /** How often in a row a batch from this place in the peer's log was too large. */
  refusals: { readonly after: Checkpoint | undefined; readonly count: number } = {
    after: undefined,
    count: 0,
  };
  /** When the last batch went either way, by the clock of this process. */
  movedMs = 0;
  /** When a question of the peer was last answered with news. */
  answeredMs: number = Number.NEGATIVE_INFINITY;
  /** When the peer was last seen to ask one question right after another. */
  polledMs: number = Number.NEGATIVE_INFINITY;
  /** When a pull of the peer last asked to wait for changes. */
  longPolledMs: number = Number.NEGATIVE_INFINITY;
  /** The number of its questions that wait here for a change. */
  waiting = 0;
  /** Batches from one peer are taken one after another. */
  taking: Promise<unknown> = Promise.resolve();

  constructor(site: string, unshared: readonly string[] = []) {
    this.site = site;
    this.unshared = unshared;
  }

  /** Runs `work` when earlier work for this peer has ended. */
  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.taking.then(work, work);
    this.taking = result.catch(() => undefined);
    return result;
  }
}
