// Identifies and validates the requests of a consistency check (anti-entropy).
import { SUMMARY_BYTES } from '../../../reconcile/index.ts';
import type { CompareRequest, FindRequest, RequestBody, SummaryRequest } from './messages.ts';

export const PLAN_ID_BYTES = 4;
const HASH_BYTES = 8;
/** The maximum number of hashes, and of names, in a request. It bounds the work for a response. */
export const MAX_FIND_KEYS = 1000;

export function isCompareRequest<T extends RequestBody>(request: T): request is T & CompareRequest {
  const { type } = request;
  return type === 'compare' || type === 'cells' || type === 'find' || type === 'range';
}

/** Checks what the field types cannot express: lengths, and consistency between fields. */
export function isValidCompareRequest(request: SummaryRequest | FindRequest): boolean {
  if (request.type === 'compare') return request.summary.length === PLAN_ID_BYTES + SUMMARY_BYTES;
  const { hashes, isWhole, names = [], planId } = request;
  const hashed = hashes.length / HASH_BYTES;
  if (!Number.isInteger(hashed) || (hashed > 0 && planId === undefined)) return false;
  const named = names.reduce((sum, [, keys]) => sum + keys.length, 0);
  return isWhole === true ? hashed + named <= 1 : Math.max(hashed, named) <= MAX_FIND_KEYS;
}
