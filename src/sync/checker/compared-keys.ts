// Puts the versions in an answer beside those of this site. Nothing here may be awaited: what this
// site has and what it knows must be from one moment.
import { frameError } from '../../lib/bytes.ts';
import { readVersions } from '../../versions/index.ts';
import type { OwnSite } from '../engine/site/own-site.ts';
import type { Peer } from '../engine/site/peer.ts';
import {
  type KeyView,
  type Reach,
  revisionAfter,
  type Scan,
  type SiteHeader,
  type SyncResponse,
} from '../stream/index.ts';

export interface KeyName {
  readonly namespace: string;
  readonly key: string;
}

/** A key as both sites have it. */
export interface ComparedKey extends KeyName {
  readonly here: KeyView;
  readonly there: KeyView;
}

interface Sites {
  readonly site: OwnSite;
  readonly peer: Peer;
}

/** Returns both sides of the keys in `names` and in the block `found`. Throws ERR_FRAME. */
export function comparedKeys(
  sites: Sites,
  standing: SiteHeader,
  found: Uint8Array,
  names: readonly KeyName[],
): readonly ComparedKey[] {
  const { peer, site } = sites;
  const versions = readVersions(found, site.checksum);
  if (versions.some(({ namespace }) => !site.planners.has(namespace))) {
    throw frameError(`${peer.site} has sent a key from a namespace that is not replicated here`);
  }
  const theirs = new Map(versions.map((version) => [nameOf(version), version]));
  const keys = new Map([...names, ...versions].map((each) => [nameOf(each), each]));
  const [here, there] = [reachHere(sites, standing), reachThere(site, standing)];
  return [...keys].map(([name, { key, namespace }]) => ({
    namespace,
    key,
    here: { version: site.log.latest(namespace, key), reach: here },
    there: { version: theirs.get(name), reach: there },
  }));
}

/** Returns the keys of this site in the range of an answer, apart from the runs that are equal. */
export function ownKeysIn(
  { log }: OwnSite,
  { behind, namespace }: Scan,
  { same = [], upTo }: SyncResponse,
): readonly KeyName[] {
  const names: KeyName[] = [];
  for (const { deleted, key } of log.behind(namespace, behind)) {
    if (upTo !== undefined && key > upTo) break;
    if (deleted || same.some(([from, to]) => key > from && key <= to)) continue;
    names.push({ namespace, key });
  }
  return names;
}

/** Counts the changes that are on their way. None are on their way to a site that takes nothing. */
export function lagBetween(sites: Sites, standing: SiteHeader): number {
  const { site } = sites;
  const lagOf = ({ held, revision }: Reach, last: number) =>
    held === undefined ? 0 : last - revision;
  const toHere = lagOf(reachHere(sites, standing), standing.revision);
  return toHere + lagOf(reachThere(site, standing), site.log.revision);
}

function reachHere({ peer, site }: Sites, standing: SiteHeader): Reach {
  const { books } = site;
  const held = site.appliedPlaceIn(peer);
  const isWhole = held?.scan === undefined && held?.cursor.site === standing.site;
  return {
    known: books.known(),
    isSameSet: books.isSameSet(standing.namespaces),
    held,
    revision: isWhole ? held.cursor.revision : 0,
  };
}

function reachThere({ books, log }: OwnSite, { held, known, namespaces }: SiteHeader): Reach {
  const revision = held?.scan === undefined ? (revisionAfter(log, held) ?? 0) : 0;
  return { known, isSameSet: books.isSameSet(namespaces), held, revision };
}

function nameOf({ key, namespace }: KeyName): string {
  return `${namespace}/${key}`;
}
