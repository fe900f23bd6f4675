// The resolver that applies without one. A receiver merges objects for it by their field marks, and
// asks it only about other values.
import { checkOptions } from '../../lib/check-arguments.ts';
import type { Conflict } from '../conflict.ts';
import { decide } from '../decide.ts';
import { isFields } from '../json.ts';
import { ARRAYS_BY_PATH, type ListRules, listRulesOf } from '../list-rules.ts';
import type { DeterministicResolver } from '../resolver.ts';
import type { ArrayMerge } from '../three-way-merge.ts';
import { chain } from './chain.ts';
import { lastWriterWins } from './last-writer-wins.ts';
import { threeWayMerge } from './three-way-json.ts';

/** The options of `defaultMerge`. */
export interface DefaultMergeOptions {
  /**
   * How to merge lists: one rule for all of them, or a rule for each path, as in
   * `{ '/tags': 'set', '/lines': { keyBy: 'id' } }`. A path is a JSON Pointer, in which `*` stands
   * for any field or item. Default: `replace`.
   */
  readonly arrays?: ArrayMerge | Readonly<Record<string, ArrayMerge>>;
}

/** @internal */
export interface DefaultMergeRules {
  readonly lists: ListRules | undefined;
}

/** A registered symbol, because a program may have loaded two copies of this library. */
const RULES = Symbol.for('coxswain.defaultMerge');

/**
 * The default resolver, with options. It merges JSON objects field by field, and needs no common
 * ancestor for that. Of other values, the later one wins. Inside `chain` or `route` it has no
 * per-field versions, and merges only if there is a common ancestor.
 *
 * A merged list has the order of the earlier version, followed by the additions of the later one. A
 * merge expires at the later of two deadlines, and not at all if only one side has a TTL.
 *
 * Per-field versions are truncated if the key's history was pruned, after 1,000 unsent versions, or
 * if they need over 8 KiB. Without an exact ancestor, the merge then keeps a doubtful field, and
 * lists it in `guesses`. Whoever copies versions between sites must keep all their labels.
 */
export function defaultMerge<V>(options: DefaultMergeOptions = {}): DeterministicResolver<V> {
  checkOptions('defaultMerge', options, { arrays: ARRAYS_BY_PATH });
  const lists = listRulesOf(options.arrays ?? 'replace');
  const later = lastWriterWins<V>();
  const arraysAt = (pathOf: () => readonly string[]) => lists?.at(pathOf()) ?? 'replace';
  const resolve = threeWayMerge<V>(arraysAt, lastWriterWins());
  const merging = chain({ name: 'threeWayJson', deterministic: true, resolve }, later);
  const haveParts = ({ source, target }: Conflict<V>) => {
    const sides = [source.content, target.content];
    return (
      sides.every(isFields) || (sides.every(Array.isArray) && arraysAt(() => []) !== 'replace')
    );
  };
  const resolver: DeterministicResolver<V> = {
    name: 'defaultMerge',
    signature: `defaultMerge(arrays: ${lists?.text ?? '"replace"'})`,
    deterministic: true,
    // A side that wins as a whole keeps its own time, and needs no new write.
    resolve: (conflict) => decide(haveParts(conflict) ? merging : later, conflict),
  };
  return Object.defineProperty(resolver, RULES, { value: { lists } });
}

/** Undefined unless `defaultMerge` has made the resolver. @internal */
export function rulesOfDefaultMerge(resolver: object): DefaultMergeRules | undefined {
  return Reflect.get(resolver, RULES);
}
