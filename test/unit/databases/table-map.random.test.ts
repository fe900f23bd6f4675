// Rows as keys with JSON values. A mistake here writes two rows to one key, or changes a value.
import { tableMap } from 'coxswain/databases';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { howMany } from '../../support/how-many.ts';

const mapOf = (columns: Readonly<Record<string, string>>, key = Object.keys(columns).slice(0, 1)) =>
  tableMap({ table: 't', namespace: 'n', key, columns });
const read = (content: Uint8Array) => Buffer.from(content).toString();
const bytes = (value: unknown) => Buffer.from(JSON.stringify(value));

describe('the key of a row', () => {
  test('is the value itself, if one column is the key', () => {
    const map = mapOf({ path: 'text' });
    for (const path of ['tea', 'etc/hosts', '100%', ' ', 'é', '茶', '😀']) {
      expect(map.keyOf({ path })).toBe(path);
    }
    expect(mapOf({ id: 'bigint' }).keyOf({ id: 7 })).toBe('7');
  });

  test.each([1, 2, 3])('differs from that of every other row, with %i columns', async (count) => {
    const names = ['a', 'b', 'c'].slice(0, count);
    const map = mapOf(Object.fromEntries(names.map((name) => [name, 'text'])), names);
    const part = fc.oneof(
      fc.string({ unit: fc.constantFrom('/', '%', '2', '5', 'F', 'f', 'é'), maxLength: 5 }),
      fc.string({ unit: 'grapheme', maxLength: 5 }),
    );
    const row = fc.record(Object.fromEntries(names.map((name) => [name, part])));
    await fc.assert(
      fc.property(row, (each) => {
        const key = map.keyOf(each);
        expect(key).not.toBe('');
        // Keys from which the row can be told cannot be the same for two rows.
        expect(map.keyRowOf(key)).toEqual(each);
      }),
      { numRuns: howMany(300, 20_000) },
    );
  });

  test.each([1, 2])('is the only key of that row, with %i columns', async (count) => {
    const names = ['a', 'b'].slice(0, count);
    const map = mapOf(Object.fromEntries(names.map((name) => [name, 'text'])), names);
    const unit = fc.constantFrom('/', '%', '2', '5', 'F', 'f', 'x');
    await fc.assert(
      fc.property(fc.string({ unit, minLength: 1, maxLength: 8 }), (key) => {
        try {
          expect(map.keyOf(map.keyRowOf(key))).toBe(key);
        } catch (error) {
          expect(error).toMatchObject({ code: 'ERR_SCHEMA' });
          expect(count).toBe(2);
        }
      }),
      { numRuns: howMany(300, 20_000) },
    );
  });

  test('is the same for equal numbers and times', () => {
    const price = mapOf({ price: 'numeric(10,2)' });
    expect(price.keyOf({ price: '1.50' })).toBe(price.keyOf({ price: '1.5' }));
    expect(price.keyOf({ price: '100' })).toBe('100');
    expect(price.keyOf({ price: '2.000' })).toBe('2');
    expect(mapOf({ at: 'timestamptz' }).keyOf({ at: '2024-01-01 10:00:00.000000' })).toBe(
      '2024-01-01 10:00:00+00',
    );
    expect(mapOf({ at: 'datetime(6)' }).keyOf({ at: '2024-01-01 10:00:00.120000' })).toBe(
      '2024-01-01 10:00:00.12',
    );
  });

  test.each([
    ['time', '10:00', '10:00:00.10', '25:00:00'],
    ['serial', '07'],
    ['integer', '07', '1.0', '-0', 'x', ' 7', '+7'],
    ['numeric', '1.50', '1e2', '.5', '01'],
    ['boolean', 't', 'TRUE', '1'],
    ['uuid', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11'],
    ['date', '2024-1-1', '02024-01-01'],
    ['timestamptz', '2024-01-01 10:00:00', '2024-01-01 10:00:00+02', '2024-01-01 24:00:00+00'],
    ['timestamp', '2024-01-01 10:00:00.10', '2024-01-01T10:00:00'],
    ['char(3)', 'a '],
    ['bytea', '\\xFF', 'ff'],
  ])('of the type %s cannot be written in another way', (type, ...keys) => {
    for (const key of keys) {
      expect(() => mapOf({ k: type }).keyRowOf(key)).toThrow(
        `no row has the key: ${JSON.stringify(key)}`,
      );
    }
  });

  test('needs all its values, and has a limit', () => {
    const map = mapOf({ a: 'text', b: 'text' }, ['a', 'b']);
    expect(() => map.keyOf({ a: 'x' })).toThrow('a key cannot have this value of b');
    expect(() => map.keyOf({ a: 'x', b: null })).toThrow('null');
    expect(() => map.keyOf({ a: 'x', b: 'é'.repeat(600) })).toThrow('at most 1024 bytes');
    expect(() => map.keyOf({ a: 'x', b: '\ud800' })).toThrow('half a character');
    expect(() => map.keyRowOf('a/b/c')).toThrow('no row has the key');
  });
});

describe('the value of a row', () => {
  const columns = {
    id: 'integer',
    count: 'int',
    big: 'bigint',
    price: 'numeric(30,20)',
    ratio: 'float8',
    isOpen: 'boolean',
    photo: 'bytea',
    at: 'timestamp with time zone',
    data: 'jsonb',
    note: 'varchar(20)',
    __proto__x: 'text',
    tags: 'text[]',
  };
  const map = mapOf(columns);
  const row = {
    id: '7',
    count: '-3',
    big: '9007199254740993',
    price: '0.10000000000000000001',
    ratio: '0.1',
    isOpen: 'true',
    photo: '\\x00ff27',
    at: '2024-02-29 23:59:59.999999+00',
    data: '{"b": [1.5, null, "é"], "a": {}}',
    note: '',
    __proto__x: null,
    tags: '{a,b}',
  };

  test('is JSON: what a number cannot hold is text, and bytes are base64', () => {
    expect(JSON.parse(read(map.contentOf(row)))).toEqual({
      count: -3,
      big: '9007199254740993',
      price: '0.10000000000000000001',
      ratio: 0.1,
      isOpen: true,
      photo: 'AP8n',
      at: '2024-02-29 23:59:59.999999+00',
      data: { a: {}, b: [1.5, null, 'é'] },
      note: '',
      __proto__x: null,
      tags: '{a,b}',
    });
  });

  test('becomes the same row again', () => {
    const again = map.rowOf(map.keyOf(row), map.contentOf(row));
    expect(again).toEqual({ ...row, data: '{"a":{},"b":[1.5,null,"é"]}' });
  });

  test.each([
    [
      'float8',
      'NaN',
      '-Infinity',
      '-0',
      '1.7976931348623157e+308',
      '5e-324',
      '0.30000000000000004',
    ],
    ['integer', '9007199254740993', '-2147483648'],
    ['real', '3.4028235e+38', '1e-45'],
  ])('keeps each digit of %s', (type, ...values) => {
    const numbers = mapOf({ id: 'text', n: type });
    for (const n of values) {
      const again = numbers.rowOf('x', numbers.contentOf({ id: 'x', n }));
      expect(Number(again['n'])).toBe(Number(n));
      if (!n.includes('e')) expect(again['n']).toBe(n);
    }
  });

  test('tells NULL from the null of JSON', () => {
    const documents = mapOf({ id: 'text', data: 'jsonb' });
    for (const data of [null, 'null', '"null"', '""', '0']) {
      const content = documents.contentOf({ id: 'x', data });
      expect(documents.rowOf('x', content)['data']).toBe(data);
    }
  });

  test('is refused if JavaScript would round a number within JSON', () => {
    const documents = mapOf({ id: 'text', data: 'jsonb' });
    for (const n of ['12345678901234567890', '0.1234567890123456789', '1e400', '1e-400']) {
      const data = `{"text": "\\"${n}", "n": [${n}]}`;
      expect(() => documents.contentOf({ id: 'x', data })).toThrow(`would round ${n}`);
      expect(() => documents.rowOf('x', Buffer.from(`{"data": ${n}}`))).toThrow(`round ${n}`);
    }
    // The same digits in a string are no number, and zeros at the end are no digits that are lost.
    const harmless = `{"a": "12345678901234567890", "b": 1.50000000000000000000, "c": 1E+2}`;
    const value = JSON.parse(read(documents.contentOf({ id: 'x', data: harmless })));
    expect(value.data).toEqual({ a: '12345678901234567890', b: 1.5, c: 100 });
  });

  test('is refused, with the name of the column, if it does not fit', () => {
    const refused = (value: unknown) => expect(() => map.rowOf('7', bytes(value)));
    refused(5).toThrow('not a JSON object');
    refused([]).toThrow('not a JSON object');
    refused({ photo: 'AP8' }).toThrow('t: the value of photo is refused: it is not base64');
    refused({ photo: 5 }).toThrow('it is not base64');
    refused({ tags: ['a'] }).toThrow('the value of tags is refused: it is not a value of the type');
    expect(() => map.rowOf('7', Buffer.of(0x22, 0xff, 0x22))).toThrow('t: the value is refused');
    expect(() => map.contentOf({ ...row, isOpen: 'maybe' })).toThrow('neither true nor false');
    expect(() => map.contentOf({ ...row, photo: 'abc' })).toThrow('the value of photo');
  });

  test('lacks fields for columns that are NULL, and ignores those that are no column', () => {
    const { big, count, id } = map.rowOf('7', bytes({ count: 2 ** 31, colour: 'red' }));
    expect({ big, count, id }).toEqual({ big: null, count: '2147483648', id: '7' });
    expect(map.rowOf('7', bytes({ toString: 1 }))).not.toHaveProperty('toString', '1');
  });
});

test('tableMap refuses what it does not accept, by name', () => {
  const good = { table: 't', namespace: 'n', key: ['a'], columns: { a: 'text' } };
  const refused = (change: object, message: string) =>
    expect(() => tableMap({ ...good, ...change })).toThrow(message);
  expect(tableMap(good).keyOf({ a: 'x' })).toBe('x');
  refused({ keys: ['a'] }, "no option 'keys'");
  refused({ namespace: 'a/b' }, "a name without '/'");
  refused({ namespace: undefined }, 'tableMap: namespace is undefined');
  refused({ key: [] }, 'tableMap: key');
  refused({ key: ['a', 'a'] }, 'each column once');
  refused({ key: ['b'] }, 'columns.b, which is in the key, is undefined');
  for (const type of ['citext', 'float8', 'numeric[]', 'jsonb', 'interval', 'tstzrange']) {
    refused({ columns: { a: type } }, 'equal values have the same text');
  }
});

describe('a whole value in one column', () => {
  const options = { table: 't', namespace: 'n', key: ['k'] };
  const wholeOf = (type: string) =>
    tableMap({ ...options, columns: { k: 'text', v: type }, value: 'v' });

  test.each([
    ['jsonb', 'null', 'null'],
    ['jsonb', '{"v":[1]}', '{"v":[1]}'],
    ['text', 'null', null],
    ['text', '"null"', 'null'],
    ['integer', '7', '7'],
    ['bytea', '"AP8="', '\\x00ff'],
  ])('of the type %s maps the content %s to %s and back', (type, content, v) => {
    expect(wholeOf(type).rowOf('a', Buffer.from(content))).toEqual({ k: 'a', v });
    expect(read(wholeOf(type).contentOf({ k: 'a', v }))).toBe(content);
  });

  test('is refused if it would change on its way', () => {
    expect(() => wholeOf('jsonb').contentOf({ k: 'a', v: null })).toThrow("SQL's NULL");
    expect(() => wholeOf('text').rowOf('a', bytes({}))).toThrow('not a value of the type text');
    expect(() => wholeOf('jsonb').rowOf('a', Buffer.from('9007199254740993'))).toThrow('round');
  });

  test.each([
    [{ k: 'text', v: 'text', w: 'text' }, 'v'],
    [{ k: 'text', v: 'text' }, 'k'],
    [{ k: 'text' }, 'v'],
  ])('needs to be the only column outside the key: %o with %s', (columns, value) => {
    expect(() => tableMap({ ...options, columns, value })).toThrow('the only column outside');
  });
});
