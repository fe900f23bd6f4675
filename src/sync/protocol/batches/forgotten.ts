// The writes that a site has forgotten: it knows them, but their keys may have been deleted without
// leaving a tombstone there. Only for those does a missing key mean a deletion. Knowledge alone
// would not do, because a restore, a copy or a changed grant can leave it without the keys.
//
// A site forgets when it purges a tombstone, and when it learns from a peer that has forgotten. It
// stores the latter as entries of its knowledge, which are renamed and passed on like the others.
import { joinVectors, type SiteLog, type Vector } from '../../../versions/index.ts';
import { type Knowledge, mapKnowledge, namespaceOfScope } from '../../../versions/internal.ts';
import type { VersionBatch } from '../formats/messages.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';
import type { LogTail } from './log-tail.ts';
import { knownIn, knownInRanges } from './site-knowledge.ts';

/** The scopes of what a site has learned from its peers begin with this. No namespace does. */
const ADOPTED = '.sync forgotten ';

export function forgottenIn(metadata: SyncMetadata, namespace: string): Vector {
  const [[, forgotten = {}] = []] = forgottenOf(metadata.log, namespace, () => [
    [namespace, knownIn(metadata, namespace)],
  ]);
  return forgotten;
}

/** The further writes that this site has forgotten in ranges of one namespace. */
export function forgottenInRanges(metadata: SyncMetadata, namespace: string): Knowledge {
  return forgottenOf(metadata.log, namespace, () => knownInRanges(metadata, namespace));
}

/**
 * See `VersionBatch.forgotten`. Without `since`, the batch ends a scan. A peer that follows the log
 * has received the tombstones that this site has purged itself.
 */
export function forgottenFor(
  log: SiteLog,
  namespaces: readonly string[],
  { echoes, wholeRevision }: LogTail,
  since: number | undefined,
): Knowledge | undefined {
  if (log.knowledge?.listsAllPurged !== true) return undefined;
  const isNews = (at: number) => at > (since ?? 0) && at <= wholeRevision && !echoes.has(at);
  const vectors = namespaces.map((each) => {
    const vector = since === undefined ? untracedIn(log, each) : adoptedIn(log, each, isNews);
    return [each, vector] as const;
  });
  return mapKnowledge(vectors, (revision) => revision);
}

/** The entries with which a receiver stores what the sender has forgotten. */
export function adoptedFrom({ forgotten, knowledge = [], next }: VersionBatch): Knowledge {
  return (forgotten ?? knowledge).flatMap(([scope, vector]) => {
    const namespace = namespaceOfScope(scope);
    return next.namespaces.includes(namespace) ? [[ADOPTED + namespace, vector] as const] : [];
  });
}

/** Until all members run 0.9.0, a site may have forgotten anything that it knows. */
function forgottenOf(log: SiteLog, namespace: string, known: () => Knowledge): Knowledge {
  if (log.knowledge?.listsAllPurged !== true) return known();
  const untraced = untracedIn(log, namespace);
  if (Object.keys(untraced).length === 0) return [];
  return mapKnowledge(known(), (revision, site) => Math.min(revision, untraced[site] ?? 0));
}

function untracedIn(log: SiteLog, namespace: string): Vector {
  const adopted = adoptedIn(log, namespace, () => true);
  return joinVectors(log.knowledge?.purgedIn(namespace) ?? {}, adopted);
}

function adoptedIn(log: SiteLog, namespace: string, isChosen: (at: number) => boolean): Vector {
  const entries = [...(log.knowledge?.entriesIn(ADOPTED + namespace) ?? [])];
  return Object.fromEntries(entries.filter(([, , at]) => isChosen(at)));
}
