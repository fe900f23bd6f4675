// Maps the rows of a table to keys with JSON values, and back.

import type { ColumnValue, Row } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { invalidOption } from '../../host/index.ts';
import {
  checkOptions,
  isPlainObject,
  type Rule,
  type Rules,
  TEXT,
} from '../../lib/check-arguments.ts';
import { textStart } from '../../lib/clip.ts';
import { encodeUtf8 } from '../../lib/encodings.ts';
import { findRoundedNumber } from '../../lib/json-numbers.ts';
import { canonicalJson, type JsonValue } from '../../versions/index.ts';
import { hashText } from '../shared/sql-text.ts';
import { jsonOf, textOf } from './column-value.ts';
import { joinKey, keyFormOf, keyPartOf, splitKey } from './key-text.ts';

/** Options for `tableMap`. */
export interface TableMapOptions {
  /** The table, by the name that it has in the `tables` of `syncTables`. */
  readonly table: string;
  /** The namespace of the keys. It must have no other keys. */
  readonly namespace: string;
  /** The columns of the primary key. Their values are the key, with slashes between them. */
  readonly key: readonly string[];
  /**
   * The SQL type of each column, including those of the key: `{ id: 'bigint', name: 'text' }`.
   * Columns that are not listed are not replicated.
   */
  readonly columns: Readonly<Record<string, string>>;
  /**
   * The column that holds the whole value of a key, whatever its JSON type. It must be the only
   * column outside the key. Default: the value is an object with a field for each column.
   */
  readonly value?: string | undefined;
}

/** The values of a key, by column name. */
export type KeyValues = Readonly<Record<string, string | number | bigint | boolean | null>>;

const LIST: Rule = {
  accepted: 'a list of column names',
  accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(TEXT.accepts),
};
const TYPES: Rule = {
  accepted: 'an object with the SQL type of each column',
  accepts: (value) => isPlainObject(value) && Object.values(value).every(TEXT.accepts),
};
const RULES: Rules = { table: TEXT, namespace: TEXT, key: LIST, columns: TYPES, value: TEXT };
const MAX_KEY_BYTES = 1024;
/** A lone surrogate has no UTF-8 encoding, so two different ones would become the same bytes. */
const HALF_PAIR = /\p{Surrogate}/u;

/** Maps the rows of one table to keys with JSON values, and back. `tableMap` creates it. */
export class TableMap {
  readonly table: string;
  readonly namespace: string;
  readonly key: readonly string[];
  readonly columns: ReadonlyMap<string, string>;
  /** The column that holds the whole value; undefined if each column is a field. */
  readonly value: string | undefined;
  /** A fingerprint of the mapping. It changes when rows would be encoded differently. @internal */
  readonly layout: string;

  /** @internal */
  constructor({ columns, key, namespace, table, value }: TableMapOptions) {
    this.table = table;
    this.namespace = namespace;
    this.key = [...key];
    this.columns = new Map(Object.entries(columns));
    this.value = value;
    const whole = value === undefined ? [] : [value];
    this.layout = hashText(JSON.stringify([namespace, key, [...this.columns], ...whole]));
  }

  /** Returns the key of the row with these values: `orders.keyOf({ id: 7 })`. */
  keyOf(values: KeyValues): string {
    const parts = this.key.map((name) => {
      const value = Object.hasOwn(values, name) ? values[name] : undefined;
      const type = this.columns.get(name) ?? '';
      const part = value === undefined || value === null ? undefined : keyPartOf(type, `${value}`);
      if (part !== undefined) return part;
      throw this.#refuse(`a key cannot have this value of ${name}, which is ${type}`, value);
    });
    const key = joinKey(parts);
    if (HALF_PAIR.test(key)) throw this.#refuse('a key cannot have half a character', key);
    if (Buffer.byteLength(key) <= MAX_KEY_BYTES) return key;
    throw this.#refuse(`a key has at most ${MAX_KEY_BYTES} bytes, which is too few for`, key);
  }

  /** Returns the values of the key's columns. Throws ERR_SCHEMA if no row can have this key. */
  keyRowOf(key: string): Row {
    const row = this.findKeyRow(key);
    if (row === undefined) throw this.#refuse('no row has the key', key);
    return row;
  }

  /** Like `keyRowOf`, but returns undefined if no row can have this key. @internal */
  findKeyRow(key: string): Row | undefined {
    const parts = splitKey(key, this.key.length);
    const isKey = this.key.every((name, at) => {
      const type = this.columns.get(name) ?? '';
      const part = parts?.[at] ?? '';
      return parts !== undefined && keyPartOf(type, part) === part;
    });
    if (!isKey || HALF_PAIR.test(key) || Buffer.byteLength(key) > MAX_KEY_BYTES) return undefined;
    return Object.fromEntries(this.key.map((name, at) => [name, parts?.[at] ?? null]));
  }

  /** Encodes a row as JSON, without the columns of the key. Throws ERR_SCHEMA. */
  contentOf(row: Row): Uint8Array {
    const fields = this.#rest().map(([name, type]) => {
      const text = Object.hasOwn(row, name) ? row[name] : null;
      return [name, this.#convert(name, () => jsonOf(type, text ?? null))] as const;
    });
    const value = this.value === undefined ? Object.fromEntries(fields) : fields[0]?.[1];
    return encodeUtf8(this.#convert('', () => serialize(value)));
  }

  /** Decodes a key and its value. Throws ERR_SCHEMA if they do not map to a row. */
  rowOf(key: string, content: Uint8Array): Row {
    const keyRow = this.keyRowOf(key);
    const value = this.#convert('', () => parse(content, this.value));
    const rest = this.#rest().map(([name, type]): [string, ColumnValue] => {
      const field: unknown = Object.hasOwn(value, name) ? value[name] : undefined;
      return [name, this.#convert(name, () => textOf(type, field))];
    });
    return { ...keyRow, ...Object.fromEntries(rest) };
  }

  #rest(): readonly (readonly [name: string, type: string])[] {
    return [...this.columns].filter(([name]) => !this.key.includes(name));
  }

  #convert<T>(column: string, work: () => T): T {
    try {
      return work();
    } catch (error) {
      // The parser's message quotes the value.
      const message = error instanceof SyntaxError ? 'it is not JSON' : (error as Error).message;
      const what = column === '' ? 'the value' : `the value of ${column}`;
      throw new CoxswainError('ERR_SCHEMA', `${this.table}: ${what} is refused: ${message}`);
    }
  }

  #refuse(reason: string, value: unknown): CoxswainError {
    const shown = typeof value === 'string' ? JSON.stringify(textStart(value, 80)) : String(value);
    return new CoxswainError('ERR_SCHEMA', `${this.table}: ${reason}: ${shown}`);
  }
}

function serialize(value: unknown): string {
  if (value !== undefined) return canonicalJson(value as JsonValue);
  throw new Error("a key cannot hold SQL's NULL; write the JSON value null, or delete the row");
}

/** Returns the value of each column. `whole` is the column that takes all of the content. */
function parse(content: Uint8Array, whole: string | undefined): Readonly<Record<string, unknown>> {
  const text = new TextDecoder('utf-8', { fatal: true }).decode(content);
  const parsed: unknown = JSON.parse(text);
  const value = whole === undefined ? parsed : { [whole]: parsed };
  if (!isPlainObject(value))
    throw new Error('it is not a JSON object with a field for each column');
  const rounded = findRoundedNumber(text);
  if (rounded === undefined) return value;
  throw new Error(`JavaScript would round ${rounded}; write it as a string`);
}

/** The option `tables` of `KvSink` and `KvSource`. */
export const TABLE_MAPS: Rule = {
  accepted: 'a list of results of tableMap, with each table and each namespace once',
  accepts: (value) =>
    Array.isArray(value) &&
    value.length > 0 &&
    value.every((each) => each instanceof TableMap) &&
    new Set(value.map(({ table }) => table)).size === value.length &&
    new Set(value.map(({ namespace }) => namespace)).size === value.length,
};

/**
 * Declares how the rows of a table map to keys and JSON values. `KvSink` and `KvSource` need one
 * map for each table.
 *
 * ```js
 * const columns = { id: 'bigint', name: 'text' };
 * const orders = tableMap({ table: 'orders', namespace: 'orders', key: ['id'], columns });
 * ```
 */
export function tableMap(options: TableMapOptions): TableMap {
  checkOptions('tableMap', options, RULES);
  const { columns, key, namespace, table } = options;
  for (const [name, value] of Object.entries({ table, namespace, key, columns })) {
    if (value === undefined) throw invalidOption(`tableMap: ${name}`, value, 'a value');
  }
  if (namespace === '' || namespace.includes('/')) {
    throw invalidOption('tableMap: namespace', namespace, "a name without '/'");
  }
  if (new Set(key).size < key.length) throw invalidOption('tableMap: key', key, 'each column once');
  for (const name of key) {
    const type = Object.hasOwn(columns, name) ? columns[name] : undefined;
    if (type !== undefined && keyFormOf(type) !== undefined) continue;
    const accepted = 'a type whose equal values have the same text, such as bigint or text';
    throw invalidOption(`tableMap: columns.${name}, which is in the key,`, type, accepted);
  }
  const rest = Object.keys(columns).filter((name) => !key.includes(name));
  if (options.value !== undefined && (rest.length !== 1 || rest[0] !== options.value)) {
    throw invalidOption('tableMap: value', options.value, 'the only column outside the key');
  }
  return new TableMap(options);
}
