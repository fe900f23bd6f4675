// Finds the rows of a source by keys that a target has written in its own way.
//
// A sweep deletes each row of the target whose key the source does not have. But the target returns
// `true` for 1, `10:00:00+00` for `10:00:00.000`, or a UUID in lower case. A source that compared
// these as text would miss all its rows, and the sweep would empty the target.
import type { Change, ColumnValue, Row, TableShape } from '../../contracts/index.ts';
import { plainDecimal } from '../../lib/decimal.ts';

/** The values of a key, in the order of its columns. */
export type KeyTuple = readonly ColumnValue[];

const BOOLEANS = new Map([
  ['t', '1'],
  ['true', '1'],
  ['f', '0'],
  ['false', '0'],
]);

/** The plain form of a number or a boolean; undefined for any other text. */
export function numberIn(text: string): string | undefined {
  return BOOLEANS.get(text) ?? plainDecimal(text);
}

export interface DateTimeParts {
  readonly date: string;
  readonly time: string;
  /** The digits after the point, without zeros at their end. */
  readonly fraction: string;
}

const MOMENT =
  /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(?:Z|([+-]\d\d)(?::?(\d\d))?)?)?$/;

/** Reads a date with or without a time. One that has a zone is converted to UTC. */
export function momentIn(text: string): DateTimeParts | undefined {
  const [, date, time = '00:00:00', digits = '', hours = '+00', minutes = '00'] =
    MOMENT.exec(text) ?? [];
  if (date === undefined) return undefined;
  const fraction = digits.replace(/0+$/, '');
  if (Number(hours) === 0 && Number(minutes) === 0) return { date, time, fraction };
  const utc: string | null = new Date(`${date}T${time}${hours}:${minutes}`).toJSON();
  return utc === null ? undefined : { date: utc.slice(0, 10), time: utc.slice(11, 19), fraction };
}

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** The texts that a target with a type for UUIDs or times returns as `text`; itself first. */
export function textSpellings(text: string): readonly string[] {
  const others = UUID.test(text)
    ? [text, text.replaceAll('-', '')].flatMap((each) => [each.toUpperCase(), each.toLowerCase()])
    : momentSpellings(text);
  return [...new Set([text, ...others])];
}

function momentSpellings(text: string): readonly string[] {
  const moment = momentIn(text);
  if (moment === undefined) return [];
  const { date, fraction, time } = moment;
  const times = [0, 3, 6].map((digits) => `${time}.${fraction.padEnd(digits, '0')}`);
  const all = times.flatMap((each) =>
    ['', 'Z', '+00', '+00:00'].flatMap((zone) =>
      [' ', 'T'].map((between) => date + between + each.replace(/\.$/, '') + zone),
    ),
  );
  return time === '00:00:00' && fraction === '' ? [date, ...all] : all;
}

export interface KeyLookup {
  readonly shape: TableShape;
  /** The values that a string may stand for in a key column, most likely first; none if unfit. */
  spell(text: string, column: number): readonly string[];
  /** Returns a `delete` for each key without a row, with the values that it was given. */
  find(keys: readonly KeyTuple[]): Promise<readonly Change[]>;
}

const MAX_SPELLINGS = 1000;

/** The puts that `find` returns, after a `delete` for each key that has no row in any spelling. */
export async function findInAnySpelling(
  { find, shape, spell }: KeyLookup,
  keys: readonly Row[],
): Promise<readonly Change[]> {
  const valuesOf = (key: Row) => shape.key.map((name) => key[name] ?? null);
  const gone = new Set<string>();
  const puts = new Map<string, Change>();
  const lookUp = async (wanted: readonly KeyTuple[]) => {
    for (const change of wanted.length === 0 ? [] : await find(wanted)) {
      if (change.type === 'delete') gone.add(JSON.stringify(valuesOf(change.key)));
      if (change.type === 'put') puts.set(JSON.stringify(valuesOf(change.key)), change);
    }
  };
  const isGone = (values: KeyTuple) => gone.has(JSON.stringify(values));
  const all = keys.map((key) => {
    const columns = valuesOf(key).map((text, at) => (text === null ? [] : spell(text, at)));
    return { key, columns, likely: combine(columns.map((texts) => texts.slice(0, 1))) };
  });
  await lookUp(all.flatMap(({ likely }) => likely));
  const open = all
    .filter(({ likely }) => likely.every(isGone))
    .map(({ columns, key }) => ({ key, others: combine(columns).slice(1) }));
  await lookUp(open.flatMap(({ others }) => others));
  const deletes = open
    .filter(({ others }) => others.every(isGone))
    .map(({ key }): Change => ({ type: 'delete', table: shape.name, key }));
  return [...deletes, ...puts.values()];
}

function combine(columns: readonly (readonly string[])[]): readonly KeyTuple[] {
  return columns.reduce<readonly KeyTuple[]>(
    (keys, texts) =>
      keys.flatMap((key) => texts.map((text) => [...key, text])).slice(0, MAX_SPELLINGS),
    [[]],
  );
}

export function deleteOf(shape: TableShape, values: KeyTuple): Change & { type: 'delete' } {
  const key: Row = Object.fromEntries(shape.key.map((name, at) => [name, values[at] ?? null]));
  return { type: 'delete', table: shape.name, key };
}

/** `values` are in the order of the columns of the shape. */
export function putOf(shape: TableShape, values: readonly ColumnValue[]): Change & { type: 'put' } {
  const row: Record<string, ColumnValue> = {};
  const key: Record<string, ColumnValue> = {};
  let at = 0;
  for (const { name } of shape.columns) setColumn(row, name, values[at++] ?? null);
  for (const name of shape.key) setColumn(key, name, row[name] ?? null);
  return { type: 'put', table: shape.name, key, row };
}

/** An assignment is much faster than `Object.fromEntries`, but skips a column called __proto__. */
function setColumn(row: Record<string, ColumnValue>, name: string, value: ColumnValue): void {
  if (name !== '__proto__') row[name] = value;
  else
    Object.defineProperty(row, name, {
      value,
      enumerable: true,
      writable: true,
      configurable: true,
    });
}
