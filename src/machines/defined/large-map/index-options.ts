// The options of a `LargeMap` and of its indexes, and their checks.
import { shownKey } from '../../../encoding/msgpackr/index.ts';
import {
  ANYTHING,
  BOOLEAN,
  checkArgument,
  checkOptions,
  isPlainObject,
  type Rule,
  TEXT,
  wrongArgument,
} from '../../../lib/check-arguments.ts';
import { isWellFormed } from '../slices/slice-writer.ts';
import type { IndexValue } from './sort-key.ts';

/**
 * The fields of `V` that an index can have.
 *
 * @category Defined machines
 */
export type IndexField<V> = unknown extends V
  ? string
  : V extends object
    ? {
        [F in keyof V & string]: unknown extends V[F]
          ? F
          : [Extract<V[F], IndexValue>] extends [never]
            ? never
            : F;
      }[keyof V & string]
    : never;

/**
 * The names that the indexes of a `LargeMap<V, I>` may have: `I`, or else those of the fields.
 *
 * @category Defined machines
 */
export type IndexName<V, I extends string = never> = [I] extends [never] ? IndexField<V> : I;

/**
 * An index of a `LargeMap`: the name of one field, or several fields in the order of their rank.
 * With `unique`, no two entries may be equal in all of them.
 *
 * @category Defined machines
 */
export type IndexOptions<V> =
  | IndexField<V>
  | { readonly fields: readonly IndexField<V>[]; readonly unique?: boolean | undefined };

/**
 * The options of a `LargeMap`. They are a part of the state: a map that exists keeps its own.
 *
 * @category Defined machines
 */
export interface LargeMapOptions<V, I extends string = never> {
  /** Lets `range` read the entries in the order of their keys. Default: false. */
  readonly sorted?: boolean | undefined;
  /** The indexes, by name. List other names than those of fields: `LargeMap<V, 'byEmail'>`. */
  readonly indexes?: IndexesNamedByFieldOrSecondTypeArgument<V, I> | undefined;
}

/** The compiler prints this type's name when it refuses an index, so the name states the rule. */
type IndexesNamedByFieldOrSecondTypeArgument<V, I extends string> = {
  readonly [N in IndexName<V, I>]?: IndexOptions<V>;
};

/** An index as snapshots hold it. The order by key has null as its name, and no fields. */
export type IndexDefinition = readonly [
  name: string | null,
  fields: readonly string[],
  isUnique: boolean,
];

export const BY_KEY: IndexDefinition = [null, [], false];

const BY_NAME: Rule = { accepted: 'an object with indexes by name', accepts: isPlainObject };
const FIELDS: Rule = {
  accepted: 'a list with the names of one or more different fields',
  accepts: (value) =>
    Array.isArray(value) &&
    value.length > 0 &&
    new Set(value).size === value.length &&
    [...value].every((field) => typeof field === 'string' && isWellFormed(field)),
};

/** Throws ERR_INVALID_OPTION. */
export function definitionsOf(options: unknown): readonly IndexDefinition[] {
  checkOptions('LargeMap', options, { sorted: BOOLEAN, indexes: BY_NAME });
  const { indexes = {}, sorted } = options as LargeMapOptions<unknown>;
  const given = Object.entries(indexes).filter(([, index]) => index !== undefined);
  const definitions = given.map(([name, index]) => definitionOf(name, index));
  return sorted === true ? [BY_KEY, ...definitions] : definitions;
}

/** Throws ERR_INVALID_OPTION. */
export function definitionOf(name: string, index: unknown): IndexDefinition {
  checkArgument('LargeMap: the name of an index', name, TEXT);
  const call = `LargeMap: ${titleOf(name)}`;
  const options = typeof index === 'string' ? { fields: [index] } : index;
  if (!isPlainObject(options)) {
    throw wrongArgument(call, index, 'the name of a field, or { fields, unique }');
  }
  checkOptions(call, options, { fields: ANYTHING, unique: BOOLEAN });
  checkArgument(`${call}: fields`, options['fields'], FIELDS);
  return [name, [...(options['fields'] as readonly string[])], options['unique'] === true];
}

/** How a message names an index. */
export function titleOf(name: string | null): string {
  return name === null ? 'the order by key' : `the index ${shownKey(name)}`;
}
