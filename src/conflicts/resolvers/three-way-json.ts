import { checkOptions } from '../../lib/check-arguments.ts';
import type { Version } from '../../versions/index.ts';
import { RESOLVER } from '../check-resolver.ts';
import type { Conflict } from '../conflict.ts';
import { decide } from '../decide.ts';
import { ARRAY_MERGE } from '../list-rules.ts';
import { type DeterministicResolver, NO_BASE, type Resolution } from '../resolver.ts';
import { newerSide, otherSide, type Side } from '../sides.ts';
import { signatureOf } from '../signature.ts';
import {
  type ArrayMerge,
  type MergeInputs,
  type MergeRules,
  mergeParts,
} from '../three-way-merge.ts';

/** The options of `threeWayJson`. */
export interface ThreeWayJsonOptions {
  /** How to merge lists that both sides have changed. Default: `replace`. */
  readonly arrays?: ArrayMerge;
  /**
   * Decides about a part that the two sides have changed in different ways, or that one has changed
   * and the other has removed. It gets a conflict about that part alone, with its `path`. If it is
   * missing, or its answer is neither a side nor a merged value, the whole conflict is passed on.
   */
  readonly onOverlap?: DeterministicResolver<unknown>;
}

/**
 * Combines the changes that both sides have made since their common ancestor. Passes with the
 * reason `no-base` if there is none. The result does not depend on which side is the source,
 * provided that the decisions of `onOverlap` do not either.
 */
export function threeWayJson<V>(options: ThreeWayJsonOptions = {}): DeterministicResolver<V> {
  checkOptions('threeWayJson', options, { arrays: ARRAY_MERGE, onOverlap: RESOLVER });
  const { arrays = 'replace', onOverlap } = options;
  const overlap = onOverlap === undefined ? '' : `, onOverlap: ${signatureOf(onOverlap)}`;
  return {
    name: 'threeWayJson',
    signature: `threeWayJson(arrays: ${JSON.stringify(arrays)}${overlap})`,
    deterministic: true,
    resolve: threeWayMerge(() => arrays, onOverlap),
  };
}

/** The decisions of `threeWayJson`, with a rule for lists that may depend on their path. */
export function threeWayMerge<V>(
  arraysAt: MergeRules['arraysAt'],
  onOverlap: ThreeWayJsonOptions['onOverlap'],
): DeterministicResolver<V>['resolve'] {
  return (conflict) => {
    if (conflict.base === undefined) return { type: 'passed', reason: NO_BASE };
    const newer = newerSide(conflict);
    const parts = {
      base: conflict.base.content,
      newer: conflict[newer].content,
      older: conflict[otherSide(newer)].content,
    };
    let open: Resolution<V> | undefined;
    const settle = (parts: MergeInputs, pathOf: () => readonly string[]): unknown => {
      if (open !== undefined) return undefined;
      const part = partOf(conflict, newer, parts, pathOf);
      const answer = onOverlap === undefined ? undefined : decide(onOverlap, part);
      if (answer?.type === 'merged') return answer.value;
      if (answer?.type === 'source' || answer?.type === 'target') return part[answer.type].content;
      open = { type: 'passed', reason: `overlap at /${pathOf().join('/')}` };
      return undefined;
    };
    const value = mergeParts(parts, { arraysAt, settle });
    return open ?? { type: 'merged', value: value as V | undefined };
  };
}

/** The conflict about one part of the value, as if that part were the whole value. */
function partOf(
  conflict: Conflict<unknown>,
  newer: Side,
  parts: MergeInputs,
  pathOf: () => readonly string[],
): Conflict<unknown> {
  const older = otherSide(newer);
  return {
    ...conflict,
    get path() {
      return pathOf();
    },
    base: conflict.base && withContent(conflict.base, parts.base),
    [newer]: withContent(conflict[newer], parts.newer),
    [older]: withContent(conflict[older], parts.older),
  };
}

function withContent(version: Version<unknown>, content: unknown): Version<unknown> {
  return { ...version, content, deleted: content === undefined };
}
