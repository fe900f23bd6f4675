// Tells questions about differences from others, and checks their form.
import { isPlainObject } from '../../lib/check-arguments.ts';
import { SUMMARY_BYTES } from '../../reconcile/index.ts';
import type { Answer, Comparing, Find, Question } from './messages.ts';

const PLAN_ID_BYTES = 4;
const HASH_BYTES = 8;
/** The most hashes, and the most names, in a question. They limit the work for an answer. */
const MOST_KEYS = 1000;
const MOST_RUNS = 64;

export function isComparing(question: Question): question is Question & Comparing {
  const { type } = question;
  return type === 'compare' || type === 'cells' || type === 'find' || type === 'range';
}

/** For a message that comes from outside, and may be anything. */
export function isWholeComparing(message: Answer): boolean {
  const question = message as unknown as Question;
  switch (question.type) {
    case 'compare': {
      const { summary } = question;
      return summary instanceof Uint8Array && summary.length === PLAN_ID_BYTES + SUMMARY_BYTES;
    }
    case 'cells':
      return [question.sketch, question.from, question.to].every(isCount);
    case 'find':
      return isFind(question);
    case 'range': {
      const { behind, digests, namespace } = question;
      return typeof namespace === 'string' && typeof behind === 'string' && areDigests(digests);
    }
    default:
      return false;
  }
}

function isFind({ hashes, isWhole, names = [], planId }: Find): boolean {
  if (!(hashes instanceof Uint8Array && Array.isArray(names) && names.every(isNamed))) return false;
  const hashed = hashes.length / HASH_BYTES;
  if (!isCount(hashed) || (hashed > 0 && !isCount(planId))) return false;
  const named = names.reduce((sum, [, keys]) => sum + keys.length, 0);
  return isWhole === true ? hashed + named <= 1 : Math.max(hashed, named) <= MOST_KEYS;
}

function areDigests(value: unknown): boolean {
  if (!isPlainObject(value)) return false;
  const { isAll, runs } = value;
  if (typeof isAll !== 'boolean' || !Array.isArray(runs) || runs.length > MOST_RUNS) return false;
  return runs.every((run) => typeof run?.upTo === 'string' && typeof run.digest === 'number');
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isNamed(value: unknown): boolean {
  if (!Array.isArray(value) || typeof value[0] !== 'string') return false;
  return Array.isArray(value[1]) && value[1].every((key) => typeof key === 'string');
}
