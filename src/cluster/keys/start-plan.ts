// Decides what `live` starts from if its first read has failed.
import type { CoxswainError } from '../../errors.ts';
import { isRefusal } from '../../kv/internal.ts';

export type FallbackSource = 'disk' | 'cache' | 'defaults';

export interface StartSituation {
  readonly failure: unknown;
  /** The cluster answers, but no longer has the keys that the cache has. */
  readonly hasLostKeys: boolean;
  readonly isWorker: boolean;
  readonly hasStoredState: boolean;
}

export interface StartPlan {
  /** The first of these that has values is used. */
  readonly sources: readonly FallbackSource[];
  readonly otherwise: 'wait' | 'reject';
}

export function planStart(situation: StartSituation): StartPlan {
  const { failure, hasLostKeys, hasStoredState, isWorker } = situation;
  if (isRefusal(failure)) {
    // A proxy's 404 or a bad certificate says nothing about the token. A cache shows that the URL
    // has worked before, whereas defaults would hide a wrong URL in a first deployment.
    const isFromMember = (failure as CoxswainError).code !== 'ERR_TRANSPORT';
    return { sources: isFromMember ? [] : ['cache'], otherwise: 'reject' };
  }
  const otherwise = 'wait';
  if (hasLostKeys) return { sources: ['cache', 'defaults'], otherwise };
  // The member that a worker reaches may have been cut off long before the cache was written.
  if (isWorker) return { sources: ['cache', 'disk', 'defaults'], otherwise };
  if (hasStoredState) return { sources: ['disk', 'cache', 'defaults'], otherwise };
  return { sources: ['cache', 'defaults'], otherwise };
}
