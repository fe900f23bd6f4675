// The option `arrays` of the default merge: which lists are merged item by item, and how.
import { isPlainObject, type Rule } from '../lib/check-arguments.ts';
import { encodeUtf8 } from '../lib/encodings.ts';
import { fingerprint } from '../lib/fingerprint.ts';
import type { ArrayMerge } from './three-way-merge.ts';

/** @internal */
export interface ListRules {
  /** Equal rules have the same text and the same hash, at every site. */
  readonly text: string;
  readonly hash: number;
  /** The rule for the list at this path. */
  at(steps: readonly string[]): ArrayMerge;
}

const WILDCARD = '*';

export const ARRAY_MERGE: Rule = {
  accepted: "'replace', 'set', { keyBy: 'id' }",
  accepts: (value) => {
    if (!isPlainObject(value)) return value === 'replace' || value === 'set';
    return typeof value['keyBy'] === 'string' && Object.keys(value).length === 1;
  },
};

export const ARRAYS_BY_PATH: Rule = {
  accepted: `${ARRAY_MERGE.accepted}, or one of these for each path, as in { '/tags': 'set' }`,
  accepts: (value) => {
    if (ARRAY_MERGE.accepts(value)) return true;
    const isEntry = ([path, rule]: [string, unknown]) =>
      path[0] === '/' && ARRAY_MERGE.accepts(rule);
    return isPlainObject(value) && Object.entries(value).every(isEntry);
  },
};

/** Undefined if every list is one value. */
export function listRulesOf(
  arrays: ArrayMerge | Readonly<Record<string, ArrayMerge>>,
): ListRules | undefined {
  if (arrays === 'replace') return undefined;
  if (ARRAY_MERGE.accepts(arrays)) return rulesOf(arrays, () => arrays as ArrayMerge);
  const entries = Object.entries(arrays as Readonly<Record<string, ArrayMerge>>);
  if (entries.every(([, rule]) => rule === 'replace')) return undefined;
  const wildcardsIn = (path: string) => stepsOf(path).filter((step) => step === WILDCARD).length;
  entries.sort(([a], [b]) => wildcardsIn(a) - wildcardsIn(b) || (a < b ? -1 : 1));
  const patterns = entries.map(([path, rule]) => ({ wanted: stepsOf(path), rule }));
  return rulesOf(Object.fromEntries(entries), (steps) => {
    const found = patterns.find(({ wanted }) => {
      const isMatch = (step: string, at: number) => step === WILDCARD || step === steps[at];
      return wanted.length === steps.length && wanted.every(isMatch);
    });
    return found?.rule ?? 'replace';
  });
}

function rulesOf(option: unknown, at: ListRules['at']): ListRules {
  const text = JSON.stringify(option);
  return { text, hash: fingerprint(encodeUtf8(text)) % 2 ** 30, at };
}

function stepsOf(pointer: string): readonly string[] {
  const steps = pointer.split('/').slice(1);
  return steps.map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}
