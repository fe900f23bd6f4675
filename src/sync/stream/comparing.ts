// Tells questions about differences from others, and checks their form.
import { SUMMARY_BYTES } from '../../reconcile/index.ts';
import type { Compare, CompareRequest, Find, SyncRequest } from './messages.ts';

const PLAN_ID_BYTES = 4;
const HASH_BYTES = 8;
/** The most hashes, and the most names, in a question. They limit the work for an answer. */
const MAX_KEYS = 1000;

export function isComparing(question: SyncRequest): question is SyncRequest & CompareRequest {
  const { type } = question;
  return type === 'compare' || type === 'cells' || type === 'find' || type === 'range';
}

/** Checks what the types of the fields do not say: their lengths, and how they fit together. */
export function isWholeComparing(question: Compare | Find): boolean {
  if (question.type === 'compare') return question.summary.length === PLAN_ID_BYTES + SUMMARY_BYTES;
  const { hashes, isWhole, names = [], planId } = question;
  const hashed = hashes.length / HASH_BYTES;
  if (!Number.isInteger(hashed) || (hashed > 0 && planId === undefined)) return false;
  const named = names.reduce((sum, [, keys]) => sum + keys.length, 0);
  return isWhole === true ? hashed + named <= 1 : Math.max(hashed, named) <= MAX_KEYS;
}
