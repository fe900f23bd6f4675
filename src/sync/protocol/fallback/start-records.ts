// Records in `.sync` at which revisions this site has started, and when each peer has first been in
// contact afterwards. A restore from a disk image looks like any other start. History hashes reveal
// such a restore only until they are pruned, whereas these records are ordinary keys, which stay.
//
// The rule: after a start, no member sends a batch to a peer until a contact with that peer is
// recorded. So if that peer already knows a later revision, the revision is from a lost history.
import { decodeUtf8, encodeUtf8 } from '../../../lib/encodings.ts';
import type { SiteId, SiteLog, Version } from '../../../versions/index.ts';
import { FIRST_PEER_KEY, METADATA_NAMESPACE } from '../formats/peer-record.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';

/** How many transactions a start reads at most, to find the last one from before the process. */
const MAX_TRANSACTIONS = 10_000;
const STARTS_KEY = 'starts';
const CONTACT = 'contact ';
/** A stored checkpoint proves a contact too, even one by a release that records no contacts. */
const CONTACT_PREFIXES: readonly string[] = [CONTACT, FIRST_PEER_KEY];

export interface SiteStart {
  /** The revision of the write that recorded the start. */
  readonly revision: number;
  /** The last revision that was certainly written before the process started. */
  readonly since: number;
  /** The last revision that a peer had confirmed before this start. Default 0. */
  readonly confirmed?: number | undefined;
}

/** Describes the latest start, whose `revision` is that of the record. */
interface StoredStarts extends Omit<SiteStart, 'revision'> {
  readonly format: 1;
  /** The record counts only in this epoch. */
  readonly site: SiteId;
  /** The earlier starts after which some peer has not been in contact, oldest first. */
  readonly earlier: readonly SiteStart[];
}

/** A key in `.sync` with its next content. */
export interface MetadataRecord {
  readonly key: string;
  readonly content: Uint8Array;
  /** If set, the record is written only if the key still has this revision. */
  readonly revision?: number;
}

interface StoredContact {
  readonly format: 1;
  /** Missing if the peer or this site ran release 0.6 or older. */
  readonly hasLines?: true;
}

/** Undefined if no peer has been in contact since an earlier start, which still counts. */
export function startRecord(
  metadata: SyncMetadata,
  hasRunOut: (version: Version) => boolean,
): MetadataRecord | undefined {
  const { log } = metadata;
  if (startUnseenByAll(log) !== undefined) return undefined;
  const before = log.latest(METADATA_NAMESPACE, STARTS_KEY);
  const content = encodeStarts(log, revisionBeforeStart(metadata, hasRunOut), metadata.confirmed());
  return { key: STARTS_KEY, content, revision: before?.deleted === false ? before.revision : 0 };
}

export function contactRecord(peer: string): MetadataRecord {
  const contact: StoredContact = { format: 1, hasLines: true };
  return { key: CONTACT + peer, content: encodeUtf8(JSON.stringify(contact)) };
}

/** The record of a contact with this peer, if one was written after `revision`. */
export function contactWith(
  log: SiteLog,
  peer: string,
  revision: number,
): StoredContact | undefined {
  const version = log.latest(METADATA_NAMESPACE, CONTACT + peer);
  if (version?.content === undefined || version.revision <= revision) return undefined;
  return JSON.parse(decodeUtf8(version.content)) as StoredContact;
}

/** The first start after the last recorded contact with this peer, if there is one. */
export function startUnseenBy(log: SiteLog, peer: string): SiteStart | undefined {
  return startAfter(log, lastContactWith(log, peer));
}

/** The first start after the last recorded contact with any peer, if there is one. */
export function startUnseenByAll(log: SiteLog): SiteStart | undefined {
  const last = contactsIn(log).reduce((a, b) => Math.max(a, b), 0);
  return startAfter(log, last);
}

/** The names of all peers with which a contact is recorded. */
export function contactedPeers(log: SiteLog): ReadonlySet<string> {
  const peers = new Set<string>();
  for (const prefix of CONTACT_PREFIXES) {
    for (const { key } of log.behind(METADATA_NAMESPACE, prefix)) {
      if (!key.startsWith(prefix)) break;
      peers.add(key.slice(prefix.length));
    }
  }
  return peers;
}

/** The record with one more start. It keeps at most one earlier start for each peer. */
function encodeStarts(log: SiteLog, since: number, confirmed: number): Uint8Array {
  const starts = startsIn(log);
  // Revision 0 stands for the peers that have never been in contact.
  const needed = new Set(
    [0, ...contactsIn(log)].map((contact) => starts.find(({ revision }) => revision > contact)),
  );
  const earlier = starts.filter((start) => needed.has(start));
  const record: StoredStarts = { format: 1, site: log.site, since, confirmed, earlier };
  return encodeUtf8(JSON.stringify(record));
}

/**
 * Users write no replicated key before the engine has started. But keys may already have expired in
 * this process, and other namespaces may have been written.
 */
function revisionBeforeStart(
  { log, namespaces }: SyncMetadata,
  hasRunOut: (version: Version) => boolean,
): number {
  const needsEngine = (version: Version): boolean =>
    version.namespace === METADATA_NAMESPACE ||
    (namespaces.includes(version.namespace) && !hasRunOut(version));
  let { revision } = log;
  for (let count = 0; count < MAX_TRANSACTIONS && revision > log.floor; count++) {
    const last = log.after(revision - 1);
    if (last === undefined || last.versions.some(needsEngine)) break;
    revision -= last.versions.length;
  }
  return revision;
}

function startAfter(log: SiteLog, contact: number): SiteStart | undefined {
  // Every request asks, and usually the record need not be decoded.
  if (revisionOf(log, STARTS_KEY) <= contact) return undefined;
  return startsIn(log).find(({ revision }) => revision > contact);
}

function startsIn(log: SiteLog): readonly SiteStart[] {
  const version = log.latest(METADATA_NAMESPACE, STARTS_KEY);
  if (version?.content === undefined) return [];
  const stored = JSON.parse(decodeUtf8(version.content)) as StoredStarts;
  const { confirmed, earlier, since, site } = stored;
  return site === log.site ? [...earlier, { revision: version.revision, since, confirmed }] : [];
}

function contactsIn(log: SiteLog): readonly number[] {
  return [...contactedPeers(log)].map((peer) => lastContactWith(log, peer));
}

function lastContactWith(log: SiteLog, peer: string): number {
  return Math.max(...CONTACT_PREFIXES.map((prefix) => revisionOf(log, prefix + peer)));
}

function revisionOf(log: SiteLog, key: string): number {
  return log.latest(METADATA_NAMESPACE, key)?.revision ?? 0;
}
