// Turns the options of `range` into two bounds for the records of an index.
import {
  ANYTHING,
  BOOLEAN,
  checkArgument,
  checkOptions,
  type Rule,
  type Rules,
  TEXT,
  undefinedGuard,
  wholeNumber,
} from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { EntryStore } from './entry-store.ts';
import { type IndexDefinition, titleOf, titleOfField } from './index-options.ts';
import { follows, indexScope } from './index-scope.ts';
import type { MapIndex } from './map-index.ts';
import { boundOfCursor } from './range-cursor.ts';
import { type IndexValue, isIndexValue, SortKey, sortTypeOf } from './sort-key.ts';

/**
 * The entries that `LargeMap.range` reads. `prefix` and the bounds apply to the first field of the
 * index that `equals` leaves open. If there is none, or no index, they apply to the key. A bound
 * matches only values of its own type.
 *
 * @category Defined machines
 */
export interface RangeOptions<N extends string = string> {
  /** The name of an index. Without it the order is by key, which needs `sorted`. */
  readonly index?: N;
  /** The value of the index's first field, or a list with the values of its first fields. */
  readonly equals?: IndexValue | readonly IndexValue[];
  /** Only strings that begin with this. */
  readonly prefix?: string;
  /** Only values greater than this. */
  readonly gt?: IndexValue;
  /** Only values greater than this, or equal to it. */
  readonly gte?: IndexValue;
  /** Only values less than this. */
  readonly lt?: IndexValue;
  /** Only values less than this, or equal to it. */
  readonly lte?: IndexValue;
  /** Continues after this key, in the direction of the range. Needs an order by key. */
  readonly after?: string | undefined;
  /** Continues after the `cursor` of an earlier range in the same order. */
  readonly cursor?: string | undefined;
  /** Reads from the last entry to the first. Default: false. */
  readonly reverse?: boolean | undefined;
  /** Reads at most this many entries. Default: all. */
  readonly limit?: number | undefined;
}

/**
 * What `range` and `count` take: {@link RangeOptions}, in which `equals` may also have null.
 *
 * @category Defined machines
 */
export interface RangeOptionsWithNulls<N extends string = string>
  extends Omit<RangeOptions<N>, 'equals'> {
  /** Null finds the entries whose field is null or missing. It needs an index with `nulls`. */
  readonly equals?: IndexValue | null | readonly (IndexValue | null)[];
}

/** The records from `lower` on, and before `upper`. */
export interface RangeBounds {
  readonly lower: Buffer;
  readonly upper: Buffer;
}

const CALL = 'LargeMap: range';
const VALUE: Rule = {
  accepted: 'a string, number, bigint, boolean or Date',
  accepts: isIndexValue,
};
const BOUNDS: readonly ('gt' | 'gte' | 'lt' | 'lte')[] = ['gt', 'gte', 'lt', 'lte'];
/** `after` and `cursor` are not among these, because they are undefined on every first page. */
export const SELECTING: readonly ((typeof BOUNDS)[number] | 'prefix')[] = [...BOUNDS, 'prefix'];
const RULES: Rules = {
  index: TEXT,
  equals: ANYTHING,
  prefix: TEXT,
  gt: VALUE,
  gte: VALUE,
  lt: VALUE,
  lte: VALUE,
  after: TEXT,
  cursor: TEXT,
  reverse: BOOLEAN,
  limit: wholeNumber(0),
};
const KEY = /* @__PURE__ */ new SortKey();

/** Throws ERR_INVALID_OPTION. */
export function checkRange(options: RangeOptionsWithNulls): void {
  checkOptions(CALL, options, RULES);
  const missing = SELECTING.find((name) => name in options && options[name] === undefined);
  if (missing === undefined) return;
  const error = undefinedGuard(`${CALL}: `, missing);
  if (follows('definedBounds')) throw error;
  indexScope()?.warn(`undefined ${missing}`, error.message);
}

/** Throws ERR_INVALID_OPTION. */
export function boundsOf(
  store: EntryStore,
  index: MapIndex,
  options: RangeOptionsWithNulls,
): RangeBounds {
  const { definition } = index;
  const { after, cursor, prefix, reverse } = options;
  const fixed = fixedValues(definition, options);
  const isByKey = fixed.length === definition[1].length;
  const begin = () =>
    fixed.reduce<SortKey>(
      (key, value) => (value === null ? key.none(definition[3] ?? 'last') : key.value(value)),
      KEY.reset(),
    );
  let lower = begin().copy();
  let upper = KEY.beyond().copy();
  const from = (key: SortKey) => {
    if (lower.compare(key.bytes, 0, key.length) < 0) lower = key.copy();
  };
  const before = (key: SortKey) => {
    if (upper.compare(key.bytes, 0, key.length) > 0) upper = key.copy();
  };
  const resume = (key: SortKey) => (reverse === true ? before(key) : from(key.beyond()));
  if (prefix !== undefined) {
    from(begin().prefix(prefix));
    before(KEY.beyond());
  }
  for (const bound of BOUNDS) {
    const value = options[bound];
    if (value === undefined) continue;
    if (isByKey) checkArgument(`${CALL}: ${bound}, which applies to the key,`, value, TEXT);
    const key = begin().value(value);
    if (bound === 'gt' || bound === 'lte') key.beyond();
    (bound === 'gt' || bound === 'gte' ? from : before)(key);
  }
  const sample = isByKey ? undefined : (options.gt ?? options.gte ?? options.lt ?? options.lte);
  if (sample !== undefined) {
    const isTyped = indexScope()?.supports('typedBounds') !== false;
    if (isTyped) {
      checkBounds(options, sample);
      from(begin().startOfType(sample));
      before(begin().endOfType(sample));
    } else warnOfLooseBounds(index, { lower, upper }, begin, sample);
  }
  if (after !== undefined) {
    if (!isByKey) {
      const why = `after is a key, but ${titleOf(definition[0])} has another order here`;
      throw invalidArgument(`${CALL}: ${why}; pass the cursor of the last page as cursor`);
    }
    resume(begin().value(after));
  }
  const isReverse = reverse === true;
  const resumed = cursor === undefined ? undefined : boundOfCursor(store, index, cursor, isReverse);
  if (resumed !== undefined) (isReverse ? before : from)(KEY.reset().raw(resumed));
  return { lower, upper };
}

/** Throws ERR_INVALID_OPTION unless each bound is valid, and has the type of `sample`. */
function checkBounds(options: RangeOptionsWithNulls, sample: IndexValue): void {
  for (const name of SELECTING) {
    const value = options[name];
    if (value === undefined) continue;
    const type = sortTypeOf(value);
    if (isInvalid(value)) {
      const what = type === 'Date' ? 'an invalid Date' : 'NaN';
      throw invalidArgument(`${CALL}: ${name} is ${what}; check the input from which it was made`);
    }
    if (type === sortTypeOf(sample)) continue;
    const why = `${name} is a ${type}, but another bound is a ${sortTypeOf(sample)}`;
    throw invalidArgument(`${CALL}: ${why}; give all bounds the type of the field`);
  }
}

/** Under the first rule, a range goes on into the values of other types, and NaN is a bound. */
function warnOfLooseBounds(
  { name, tree }: MapIndex,
  { lower, upper }: RangeBounds,
  begin: () => SortKey,
  sample: IndexValue,
): void {
  const holds = (start: Buffer, end: Buffer) => (tree.firstFrom(start)?.compare(end) ?? 0) < 0;
  const isLoose =
    isInvalid(sample) ||
    holds(lower, begin().startOfType(sample).copy()) ||
    holds(begin().endOfType(sample).copy(), upper);
  if (!isLoose) return;
  const message =
    `${CALL}: a bound for ${titleOf(name)} is invalid, or has another type than some indexed ` +
    'values, so the range may match entries that it should not. Check and convert the bound first';
  indexScope()?.warn(`bounds ${name}`, message);
}

function isInvalid(value: IndexValue): boolean {
  return Number.isNaN(typeof value === 'object' ? Date.prototype.getTime.call(value) : value);
}

function fixedValues(
  [name, fields, , nulls]: IndexDefinition,
  options: RangeOptionsWithNulls,
): readonly (IndexValue | null)[] {
  // If `equals: undefined` counted as absent, a search for a missing input would find everything.
  if (!('equals' in options)) return [];
  if (name === null) throw invalidArgument(`${CALL}: equals needs an index; get finds a key`);
  const values: unknown[] = Array.isArray(options.equals) ? [...options.equals] : [options.equals];
  if (values.length === 0 || values.length > fields.length) {
    const has = `${titleOf(name)} has the fields ${fields.map(titleOfField).join(', ')}`;
    throw invalidArgument(`${CALL}: equals has ${values.length} values, but ${has}`);
  }
  for (const value of values) {
    if (value !== null || nulls === undefined) checkArgument(`${CALL}: equals`, value, VALUE);
  }
  return values as readonly (IndexValue | null)[];
}
