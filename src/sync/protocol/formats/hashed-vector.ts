// A version vector, together with the history hash of each site's log at that revision.
//
// The hashes travel with the revisions from site to site. A site that was restored from a backup
// therefore finds out from the first peer it contacts, even if that peer got the lost writes
// through other sites.
import type { SiteId, Vector } from '../../../versions/index.ts';

export interface HashedVector {
  readonly versionVector: Vector;
  /** Has no entry for a site whose history hash at that revision is unknown. */
  readonly historyHashes?: Vector | undefined;
}

/** Joins version vectors: keeps the highest revision of each site, with its history hash. */
export class VectorJoin implements HashedVector {
  readonly versionVector: Record<SiteId, number> = {};
  readonly historyHashes: Record<SiteId, number> = {};

  add({ versionVector, historyHashes = {} }: HashedVector): this {
    for (const [site, revision] of Object.entries(versionVector)) {
      if (revision > (this.versionVector[site] ?? 0)) this.set(site, revision, historyHashes[site]);
    }
    return this;
  }

  set(site: SiteId, revision: number, historyHash?: number | undefined): void {
    this.versionVector[site] = revision;
    if (historyHash === undefined) delete this.historyHashes[site];
    else this.historyHashes[site] = historyHash;
  }
}

export function joinHashedVectors(a: HashedVector, b: HashedVector): HashedVector {
  const { versionVector, historyHashes } = new VectorJoin().add(a).add(b);
  return { versionVector, historyHashes };
}
