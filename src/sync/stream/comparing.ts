// Tells questions about differences from others, and checks their form.
import { SUMMARY_BYTES } from '../../reconcile/index.ts';
import type { Answer, Comparing, Question } from './messages.ts';

const PLAN_ID_BYTES = 4;
const HASH_BYTES = 8;

export function isComparing(question: Question): question is Question & Comparing {
  return question.type === 'compare' || question.type === 'cells' || question.type === 'find';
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
    case 'find': {
      const { hashes, names = [] } = question;
      const areHashes = hashes instanceof Uint8Array && hashes.length % HASH_BYTES === 0;
      return areHashes && Array.isArray(names) && names.every(isNamed);
    }
    default:
      return false;
  }
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isNamed(value: unknown): boolean {
  if (!Array.isArray(value) || typeof value[0] !== 'string') return false;
  return Array.isArray(value[1]) && value[1].every((key) => typeof key === 'string');
}
