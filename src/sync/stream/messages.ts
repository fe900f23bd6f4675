// What two sites say to each other. Each message begins with the standing of its sender, from which
// the other side can work out what the sender lacks.
import type { SiteId, Vector, Version } from '../../versions/index.ts';
import type { Checkpoint, Cursor, Scan } from './checkpoint.ts';
import type { Knowledge } from './knowledge.ts';

/** How a site stands towards the one that it talks to. */
export interface SiteHeader extends Knowledge {
  /** The sender, with its epoch. */
  readonly site: SiteId;
  /**
   * A random number, which is another one after each start of the process and in each epoch. After
   * those, the site may have less than before: it may have been put back to a backup.
   */
  readonly run?: number | undefined;
  /** The sender's place in the log of the receiver. Undefined if it has taken nothing. */
  readonly held: Checkpoint | undefined;
  /** In a scan: the keys that the sender has behind its place. */
  readonly digests?: Digests | undefined;
  /** The namespaces that the sender replicates. */
  readonly namespaces: readonly string[];
  /** The revision of the sender's log. */
  readonly revision: number;
  /** The time of day there, in ms. */
  readonly wallMs: number;
  /** Earlier places in the log of the receiver, the latest first. Only sent when asked for. */
  readonly marks?: readonly Cursor[] | undefined;
}

/** A fingerprint of a run of keys that ends with `upTo`. */
export interface RangeDigest {
  readonly upTo: string;
  readonly digest: number;
}

/** The keys that a site has behind its place in a scan. */
export interface Digests {
  readonly runs: readonly RangeDigest[];
  /** False if the site has more keys behind the last run. */
  readonly isAll: boolean;
}

export interface BatchLimits {
  readonly maxKeys: number;
  readonly maxBytes: number;
}

/** A part of the key space, as it is at the sender. */
export interface ScanPage extends Scan {
  /** The last key of the page. Undefined if the namespace ends with it. */
  readonly upTo: string | undefined;
  /** Runs of keys that are the same on both sides. Their versions are not sent. */
  readonly same: readonly (readonly [behind: string, upTo: string])[];
  /** All writes that the sender knows, and the revision of its log. */
  readonly known: Vector;
  readonly revision: number;
}

/**
 * All transactions between two places in a log: each key once, as it is at the second place. It
 * ends inside a transaction only if that is too long for one message.
 */
export interface VersionBatch {
  /** The batch follows this place. It is out of date if the receiver is at another one. */
  readonly after: Checkpoint | undefined;
  readonly next: Checkpoint;
  readonly versions: readonly Version[];
  /** The number of transactions that several versions are from. Earlier releases do not say. */
  readonly transactions?: number | undefined;
  /** The versions as they were received, in their byte form. */
  readonly block?: Uint8Array | undefined;
  /** All writes that the sender knew at `next`. Undefined while a scan goes on. */
  readonly known?: Vector | undefined;
  /** See `Knowledge`. */
  readonly tips?: Vector | undefined;
  readonly page?: ScanPage | undefined;
  /** True if more follows at once. */
  readonly isMore: boolean;
  /** The sender's log begins after this revision. */
  readonly floor: number;
}

export interface Handshake {
  readonly type: 'meet';
  /**
   * The answer waits for up to `waitMs`, until the receiver's log has a revision above this one.
   * Earlier releases ignore both fields, and answer at once.
   */
  readonly above?: number | undefined;
  readonly waitMs?: number | undefined;
}

export interface Pull {
  readonly type: 'pull';
  readonly limits: BatchLimits;
  /** How long to wait for the first change, in ms. */
  readonly waitMs: number;
}

export interface Push {
  readonly type: 'push';
  readonly batch: VersionBatch;
  /**
   * The `run` of the standing by which the batch leaves out what the receiver has. It must not be
   * taken in any other run.
   */
  readonly to?: number | undefined;
}

/** Asks whether the keys of both sites are the same. */
export interface Compare {
  readonly type: 'compare';
  /** The id of the plan in four bytes, and the summary of the sender's sketch. */
  readonly summary: Uint8Array;
  /** Is sent once the two sites have seen that they have different plans. */
  readonly plan?: Uint8Array | undefined;
}

/** Asks for more cells of the sketch from which the first ones came. */
export interface MoreCells {
  readonly type: 'cells';
  readonly sketch: number;
  readonly from: number;
  readonly to: number;
}

/** Asks for the versions of keys. */
export interface Find {
  readonly type: 'find';
  /** The hashes of keys whose names the sender does not know, eight bytes each. */
  readonly hashes: Uint8Array;
  /** The plan by which the hashes were made, if there are any. */
  readonly planId?: number;
  readonly names?: readonly (readonly [namespace: string, keys: readonly string[]])[];
  /** Asks for the content as well, which is only allowed for a single key. */
  readonly isWhole?: true;
}

/** Asks for the next keys, apart from the runs of which the sender has the same digest. */
interface Range extends Scan {
  readonly type: 'range';
  readonly digests: Digests;
}

/** Earlier releases do not know these questions. */
export type CompareRequest = Compare | MoreCells | Find | Range;

export type RequestBody = Handshake | Pull | Push | CompareRequest;

export type SyncRequest = RequestBody & {
  readonly standing: SiteHeader;
  readonly wantsMarks?: boolean | undefined;
};

/** What answers to `Comparing` have. Nothing if something has to be settled first. */
export interface CompareResult {
  readonly isEqual?: true;
  /** The sender still reads its keys for the first time. Then the question has to be repeated. */
  readonly isReading?: true;
  /** The plan of the sender, which is another one. */
  readonly plan?: Uint8Array;
  readonly cells?: Uint8Array;
  /** Names the sketch that the cells are from. */
  readonly sketch?: number;
  /** A block of versions: the latest one of each key, which may be a deletion. */
  readonly found?: Uint8Array;
  /** An answer to `Range` has these two fields of a `Page`. */
  readonly same?: ScanPage['same'];
  readonly upTo?: ScanPage['upTo'];
}

export interface SyncResponse extends CompareResult {
  readonly standing: SiteHeader;
  /** The answer to a pull. Undefined if something has to be settled first. */
  readonly batch?: VersionBatch | undefined;
  /** The sender does not recognise the other side's place, and has to see earlier ones. */
  readonly wantsMarks?: boolean | undefined;
}
