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
import { indexScope } from './index-scope.ts';
import type { DeclaredIndexes, IndexDeclaration, IndexName } from './index-types.ts';

/**
 * The options of a `LargeMap`. They are a part of the state. A strict machine gives its stored maps
 * the indexes that `state` declares, and drops an index that is declared as null.
 *
 * @category Defined machines
 */
export interface LargeMapOptions<V, I extends DeclaredIndexes = never> {
  /** Lets `range` read the entries in the order of their keys. Default: false. */
  readonly sorted?: boolean | undefined;
  /** The indexes, by name. List other names than those of fields: `LargeMap<V, 'byEmail'>`. */
  readonly indexes?: IndexesNamedByFieldOrSecondTypeArgument<V, I> | undefined;
}

/** The compiler prints this type's name when it refuses an index, so the name states the rule. */
type IndexesNamedByFieldOrSecondTypeArgument<V, I extends DeclaredIndexes> = {
  readonly [N in IndexName<V, I>]?: IndexDeclaration<V> | null;
};

/** The name of a top-level field, or the two or more names that lead to a nested field. */
export type IndexedField = string | readonly string[];

/** An index as snapshots hold it. The order by key has null as its name, and no fields. */
export type IndexDefinition = readonly [
  name: string | null,
  fields: readonly IndexedField[],
  isUnique: boolean,
  nulls?: 'first' | 'last',
];

/** The names of the indexes that are declared as null, and of those with `unique: false`. */
export interface IndexRemovals {
  readonly dropped: readonly string[];
  readonly notUnique: readonly string[];
}

export const BY_KEY: IndexDefinition = [null, [], false];

const NULLS_NEED_UPGRADE = 'needs version 16 of the keys. Upgrade coxswain on every member';

const BY_NAME: Rule = { accepted: 'an object with indexes by name', accepts: isPlainObject };
const NULLS: Rule = {
  accepted: "'first' or 'last'",
  accepts: (value) => value === 'first' || value === 'last',
};
// Old logs replay with the errors that they had, so these two texts must not change.
const INDEX = 'the name of a field, or { fields, unique }';
const FIELDS = 'a list with the names of one or more different fields';

/** Throws ERR_INVALID_OPTION. */
export function definitionsOf(options: unknown): readonly IndexDefinition[] {
  checkOptions('LargeMap', options, { sorted: BOOLEAN, indexes: BY_NAME });
  const { indexes = {}, sorted } = options as LargeMapOptions<unknown>;
  const given = Object.entries(indexes).filter(
    ([, index]) => index !== undefined && !(index === null && acceptsNulls()),
  );
  const definitions = given.map(([name, index]) => definitionOf(name, index));
  return sorted === true ? [BY_KEY, ...definitions] : definitions;
}

/** The options must have been checked. */
export function removalsIn({
  indexes = {},
}: {
  readonly indexes?: object | undefined;
}): IndexRemovals {
  const names = Object.keys(indexes);
  return {
    dropped: names.filter((name) => Reflect.get(indexes, name) === null),
    notUnique: names.filter((name) => Reflect.get(indexes, name)?.unique === false),
  };
}

/** Throws ERR_INVALID_OPTION. */
export function definitionOf(name: string, index: unknown): IndexDefinition {
  checkArgument('LargeMap: the name of an index', name, TEXT);
  const call = `LargeMap: ${titleOf(name)}`;
  const isShorthand = typeof index === 'string' || (Array.isArray(index) && acceptsLists(call));
  const options = isShorthand ? { fields: typeof index === 'string' ? [index] : index } : index;
  if (!isPlainObject(options)) throw wrongArgument(call, index, INDEX);
  const hasNulls = 'nulls' in options && acceptsNulls();
  checkOptions(call, options, {
    fields: ANYTHING,
    unique: BOOLEAN,
    ...(hasNulls && { nulls: NULLS }),
  });
  const given = options['fields'];
  const fields = Array.isArray(given) ? [...given].map(indexedFieldOf) : [];
  const isValid =
    fields.length > 0 &&
    !fields.includes(undefined) &&
    new Set(fields.map((field) => JSON.stringify(field))).size === fields.length &&
    (!(given as unknown[]).some(Array.isArray) || acceptsLists(call));
  if (!isValid) throw wrongArgument(`${call}: fields`, given, FIELDS);
  const plain = [name, fields as IndexedField[], options['unique'] === true] as const;
  const nulls = options['nulls'] as IndexDefinition[3];
  return nulls === undefined ? plain : [...plain, nulls];
}

export function withUnique(
  [name, fields, , ...nulls]: IndexDefinition,
  isUnique: boolean,
): IndexDefinition {
  return [name, fields, isUnique, ...nulls];
}

export function isSameIndex(one: IndexDefinition | undefined, other: IndexDefinition): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

export function keepsNulls([, , , nulls]: IndexDefinition): boolean {
  return nulls !== undefined;
}

export function hasNestedField([, fields]: IndexDefinition): boolean {
  return fields.some((field) => typeof field !== 'string');
}

/** How a message names a field. */
export function titleOfField(field: IndexedField): string {
  return typeof field === 'string' ? field : field.join('.');
}

/** Undefined unless `field` is a name, or a list of names. */
function indexedFieldOf(field: unknown): IndexedField | undefined {
  const names: unknown[] = Array.isArray(field) ? [...field] : [field];
  if (!names.every((name) => typeof name === 'string' && isWellFormed(name))) return undefined;
  return (names.length > 1 ? names : names[0]) as IndexedField | undefined;
}

/** While a member refuses the shorthand and nested fields, all must refuse them with its error. */
function acceptsLists(call: string): boolean {
  const scope = indexScope();
  if (scope === undefined || scope.accepts('indexLists')) return true;
  const message =
    `${call} is refused, because a nested field or a bare list of fields needs version 12 of ` +
    'the keys. Upgrade coxswain on every member';
  scope.warn('indexLists', message);
  return false;
}

/** The same for `nulls`, and for null in place of an index. */
function acceptsNulls(): boolean {
  const scope = indexScope();
  if (scope === undefined || scope.accepts('ownIndexes')) return true;
  scope.warn('ownIndexes', `LargeMap: nulls, or null in place of an index, ${NULLS_NEED_UPGRADE}`);
  return false;
}

/** How a message names an index. */
export function titleOf(name: string | null): string {
  return name === null ? 'the order by key' : `the index ${shownKey(name)}`;
}
