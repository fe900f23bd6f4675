// Decides what `live` starts from if its first read has failed.
import type { CoxswainError } from '../../errors.ts';
import { isRefusal } from '../../kv/internal.ts';

/** `later-disk` is a member of the cache's own cluster that has a later revision than the cache. */
export type FallbackSource = 'disk' | 'later-disk' | 'cache' | 'defaults';

export interface StartSituation {
  readonly failure: unknown;
  /** The cluster answers, but no longer has the keys that the cache has. */
  readonly hasLostKeys: boolean;
  readonly isWorker: boolean;
  readonly hasDefaults: boolean;
  /** This process runs a member whose disk has entries from an earlier start. */
  readonly hasStoredState: boolean;
}

export interface StartPlan {
  /** The first of these that has values is used. */
  readonly sources: readonly FallbackSource[];
  readonly otherwise: 'wait' | 'reject';
}

export function planStart(situation: StartSituation): StartPlan {
  const { failure, hasDefaults, hasLostKeys, hasStoredState, isWorker } = situation;
  if (isRefusal(failure)) {
    // A proxy's 404 or a bad certificate says nothing about the token. A cache shows that the URL
    // has worked before, whereas defaults would hide a wrong URL in a first deployment.
    const isFromMember = (failure as CoxswainError).code !== 'ERR_TRANSPORT';
    return { sources: isFromMember ? [] : ['cache'], otherwise: 'reject' };
  }
  const otherwise = 'wait';
  if (hasLostKeys) return { sources: ['cache', 'defaults'], otherwise };
  if (hasStoredState) return { sources: ['disk', 'cache', 'defaults'], otherwise };
  // A new member may still be catching up. So its keys only take the place of defaults.
  if (!isWorker && !hasDefaults) return { sources: ['cache'], otherwise };
  // A new member, or the one that a worker reaches, may be far behind the cache.
  return { sources: ['later-disk', 'cache', 'disk', 'defaults'], otherwise };
}
