// Turns the options of `range` into two bounds for the records of an index, and a record into a
// cursor.
import { createHash } from 'node:crypto';
import {
  ANYTHING,
  BOOLEAN,
  checkArgument,
  checkOptions,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
  wrongArgument,
} from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { type IndexDefinition, titleOf } from './index-options.ts';
import { type IndexValue, isIndexValue, SortKey } from './sort-key.ts';

/**
 * The entries that `LargeMap.range` reads. `prefix` and the bounds apply to the first field of the
 * index that `equals` leaves open. If there is none, or no index, they apply to the key.
 *
 * @category Defined machines
 */
export interface RangeOptions<N extends string = string> {
  /** The name of an index. Without it the order is by key, which needs `sorted`. */
  readonly index?: N;
  /** The value of the index's first field, or a list with the values of its first fields. */
  readonly equals?: IndexValue | readonly IndexValue[];
  /** Only strings that begin with this. */
  readonly prefix?: string | undefined;
  /** Only values greater than this. */
  readonly gt?: IndexValue | undefined;
  /** Only values greater than this, or equal to it. */
  readonly gte?: IndexValue | undefined;
  /** Only values less than this. */
  readonly lt?: IndexValue | undefined;
  /** Only values less than this, or equal to it. */
  readonly lte?: IndexValue | undefined;
  /** Continues after this key, in the direction of the range. Needs an order by key. */
  readonly after?: string | undefined;
  /** Continues after the `cursor` of an earlier range in the same order. */
  readonly cursor?: string | undefined;
  /** Reads from the last entry to the first. Default: false. */
  readonly reverse?: boolean | undefined;
  /** Reads at most this many entries. Default: all. */
  readonly limit?: number | undefined;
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
const BOUNDS = ['gt', 'gte', 'lt', 'lte'] as const;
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
const CURSOR = /^[\w-]{8}\.[\w-]*$/;
const KEY = /* @__PURE__ */ new SortKey();

/** Throws ERR_INVALID_OPTION. */
export function checkRange(options: RangeOptions): void {
  checkOptions(CALL, options, RULES);
}

/** Throws ERR_INVALID_OPTION. */
export function boundsOf(definition: IndexDefinition, options: RangeOptions): RangeBounds {
  const { after, cursor, prefix, reverse } = options;
  const fixed = fixedValues(definition, options);
  const isByKey = fixed.length === definition[1].length;
  const begin = () => fixed.reduce((key, value) => key.value(value), KEY.reset());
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
  if (after !== undefined) {
    if (!isByKey) {
      const why = `after is a key, but ${titleOf(definition[0])} has another order here`;
      throw invalidArgument(`${CALL}: ${why}; pass the cursor of the last page as cursor`);
    }
    resume(begin().value(after));
  }
  const position = cursor === undefined ? undefined : positionOf(definition, cursor);
  if (position !== undefined && position.length > 0) resume(KEY.reset().raw(position));
  return { lower, upper };
}

/** `position` is a record without its sequence number, which differs between members. */
export function cursorOf(definition: IndexDefinition, position: Buffer): string {
  return `${markOf(definition)}.${position.toString('base64url')}`;
}

function positionOf(definition: IndexDefinition, cursor: string): Buffer {
  if (!CURSOR.test(cursor)) throw wrongArgument(`${CALL}: cursor`, cursor, 'the cursor of a range');
  const [mark, position = ''] = cursor.split('.');
  if (mark === markOf(definition)) return Buffer.from(position, 'base64url');
  const message = `the cursor is from another index, and not from ${titleOf(definition[0])}`;
  throw invalidArgument(`${CALL}: ${message}`);
}

function markOf([name, fields]: IndexDefinition): string {
  return createHash('sha256')
    .update(JSON.stringify([name, fields]))
    .digest('base64url')
    .slice(0, 8);
}

function fixedValues(
  [name, fields]: IndexDefinition,
  options: RangeOptions,
): readonly IndexValue[] {
  // If `equals: undefined` counted as absent, a search for a missing input would find everything.
  if (!('equals' in options)) return [];
  if (name === null) throw invalidArgument(`${CALL}: equals needs an index; get finds a key`);
  const values: unknown[] = Array.isArray(options.equals) ? [...options.equals] : [options.equals];
  if (values.length === 0 || values.length > fields.length) {
    const has = `${titleOf(name)} has the fields ${fields.join(', ')}`;
    throw invalidArgument(`${CALL}: equals has ${values.length} values, but ${has}`);
  }
  for (const value of values) checkArgument(`${CALL}: equals`, value, VALUE);
  return values as readonly IndexValue[];
}
