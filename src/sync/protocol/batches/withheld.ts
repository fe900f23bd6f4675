// What a device sends in a namespace in which it holds back some keys. No checkpoint names such a
// namespace, and no knowledge covers it, so the hub copies all of it once nothing is held back.
// Until then the other keys travel without any proof: with the log, and at the end of each scan.
import type { SiteLog } from '../../../versions/index.ts';
import type { Checkpoint, Scan } from '../formats/checkpoint.ts';
import type { BatchLimits, SiteHeader, VersionBatch } from '../formats/messages.ts';
import { readPage } from '../scans/read-page.ts';

/** A page of a scan, and the checkpoint after it. */
export type PageAndCheckpoint = Pick<VersionBatch, 'next' | 'page' | 'versions'>;

/** True if the checkpoint's scan has ended, except for the namespaces with held keys. */
export function isInWithheld({ checkpoint, withheld }: SiteHeader): boolean {
  const { isRescan, namespaces = [], scan } = checkpoint ?? {};
  if (!isRescan || scan === undefined || namespaces.includes(scan.namespace)) return false;
  return withheld?.namespaces.includes(scan.namespace) === true;
}

/** True if the checkpoint's scan has yet to read all namespaces with held keys. */
export function isBeforeWithheld(header: SiteHeader): boolean {
  const scan = header.checkpoint?.scan;
  if (!isInWithheld(header)) return scan !== undefined;
  return scan?.namespace === header.withheld?.namespaces[0] && scan?.afterKey === '';
}

/** Continues an ended scan with the first namespace after `done` that has held keys. */
export function intoWithheld(ended: Checkpoint, { withheld }: SiteHeader, done = ''): Checkpoint {
  const namespace = withheld?.namespaces.find((each) => each > done);
  if (namespace === undefined) return ended;
  return { ...ended, scan: { namespace, afterKey: '' }, isRescan: true };
}

/** Reads the next page there. It has no vector, so a missing key does not count as deleted. */
export function readWithheldPage(
  log: SiteLog,
  header: SiteHeader,
  { cursor, namespaces }: Checkpoint,
  scan: Scan,
  limits: BatchLimits,
): PageAndCheckpoint {
  const { same, upTo, versions } = readPage(log, scan, limits, header.digests);
  const { namespace } = scan;
  return {
    page: { ...scan, upTo, same, versionVector: {}, revision: log.revision },
    versions: versions.flatMap((each) => header.withheld?.sendable(each) ?? []),
    next:
      upTo === undefined
        ? intoWithheld({ cursor, namespaces }, header, namespace)
        : { cursor, namespaces, scan: { namespace, afterKey: upTo }, isRescan: true },
  };
}
