// Decides how long a key lives when several sites write it. One site deletes the key: the one that
// made its current version. Each write with a TTL carries that TTL in a label, so that the site
// which merges two such writes knows both deadlines. A write with a lease names that lease in a
// label, because its site may lose the write in a restore, and get it back from a peer.
import { type SiteId, siteNameOf, type Version } from '../../versions/index.ts';
import { isLastIn, isSameDot, MAX_LABELS, writesIn } from '../../versions/internal.ts';
import type { Write } from '../commands/commands.ts';

/** The time of day at this site, and the latest time that a correct clock elsewhere may show. */
export interface SiteTime {
  readonly nowMs: number;
  readonly latestMs: number;
}

/** What becomes of the lifetime of a key when it takes a received version, or a merge with one. */
export interface ReceivedLifetime {
  readonly keepsLease: boolean;
  readonly keepsExpiry: boolean;
  /** The time until this site deletes the key, unless it keeps its expiry. */
  readonly keepMs: number | undefined;
}

/** The TTL from `createdAt` on, and the time in the stamp, which a copied label does not match. */
const LABEL = 'time-to-live';
const TTL = /^(\d{1,15}) ([0-9a-f]{16})$/;
/** The ID of the lease at the writer's site, and likewise the time in the stamp. */
const LEASE_LABEL = 'written-with-lease';
const LEASE = /^(\d{1,16}) ([0-9a-f]{16})$/;

/** Labels a new version with its TTL. A merge gets the later deadline, if both sides have one. */
export function withTtl(
  version: Version,
  { keepMs, received }: Write,
  previous: Version | undefined,
  time: SiteTime,
): Version {
  const ttlMs = keepMs ?? (received && ttlOfMerge([previous, received.version], time));
  return withLabel(version, LABEL, ttlMs);
}

/** Labels a new version with its lease. */
export function withLease(version: Version, { lease }: Write): Version {
  return withLabel(version, LEASE_LABEL, lease);
}

function withLabel(version: Version, name: string, value: number | undefined): Version {
  const { deleted, labels = {}, stamp } = version;
  if (value === undefined || deleted || Object.keys(labels).length >= MAX_LABELS) return version;
  return { ...version, labels: { ...labels, [name]: `${value} ${stamp.hlc}` } };
}

/** The lease that a version was written with, which exists only at its writer's site. @internal */
export function leaseOfWriter({ labels, stamp }: Version): number | undefined {
  const [, lease, hlc] = LEASE.exec(labels?.[LEASE_LABEL] ?? '') ?? [];
  return hlc === stamp.hlc ? Number(lease) : undefined;
}

/** `previous` is needed only if the key has a lease or an expiry at this site. */
export function lifetimeOfReceived(
  version: Version,
  previous: Version | undefined,
  site: SiteId,
  time: SiteTime,
): ReceivedLifetime {
  const isOwn = (id: SiteId) => siteNameOf(id) === siteNameOf(site);
  const keepMs =
    version.labels && isOwn(version.stamp.dot.site) ? msLeft(version, time) : undefined;
  if (previous === undefined) return { keepsLease: false, keepsExpiry: false, keepMs };
  const isSameWrite = isSameDot(previous.stamp.dot, version.stamp.dot);
  // A lease cannot travel, so the key keeps it until a writer replaces the write that attached it.
  const hasOwnWrite = Object.entries(writesIn(previous)).some(([id, revision]) => {
    return isOwn(id) && isLastIn(version, { site: id, revision });
  });
  const keepsExpiry = isSameWrite || (hasOwnWrite && msLeft(previous, time) === undefined);
  return { keepsLease: isSameWrite || hasOwnWrite, keepsExpiry, keepMs };
}

/** @internal */
export function hasTtl({ labels, stamp }: Version): boolean {
  return TTL.exec(labels?.[LABEL] ?? '')?.[2] === stamp.hlc;
}

function ttlOfMerge(sides: readonly (Version | undefined)[], time: SiteTime): number | undefined {
  const times = sides.flatMap((side) => {
    return side?.deleted === false ? (msLeft(side, time) ?? Number.POSITIVE_INFINITY) : [];
  });
  const longest = Math.max(...times);
  return Number.isFinite(longest) ? longest : undefined;
}

/** The rest of the TTL in a version's label. */
export function msLeft({ createdAt, labels, stamp }: Version, time: SiteTime): number | undefined {
  const [, ttlMs, hlc] = TTL.exec(labels?.[LABEL] ?? '') ?? [];
  if (hlc !== stamp.hlc) return undefined;
  // A clock that was far ahead must not extend the life of the key.
  const ageMs = createdAt > time.latestMs ? 0 : time.nowMs - createdAt;
  return Math.max(0, Math.ceil(Number(ttlMs) - ageMs));
}
