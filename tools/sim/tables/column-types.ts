// The types of columns, with their counterparts in the other dialects and values that are hard to
// carry. All values are strings here; bytes are `\x` and hexadecimal digits.
import type { Dialect } from './plan.ts';

/** How values are compared. */
export type Family =
  'number' | 'float' | 'double' | 'boolean' | 'text' | 'padded' | 'bytes' | 'time' | 'json';

export interface ColumnType {
  readonly family: Family;
  /** In PostgreSQL, in MariaDB and MySQL, and in SQLite. `create-schema.ts` fills in the braces. */
  readonly sql: readonly [string, string, string];
  /** Values that every target must take. */
  readonly values: readonly string[];
  /** Values that only some sources have, and only some targets take. */
  readonly extremes?: Partial<Record<Dialect, readonly string[]>>;
  /** Another value for each number up to 10,007. A type needs it to be unique. */
  readonly nth?: (n: number) => string;
  /** Whether it can be the first of several columns of a key, although it has no `nth`. */
  readonly isPrefix?: true;
  /** The dialects in which a source has it. Default: all. */
  readonly sources?: readonly Dialect[];
  /** The database computes the value, and the application never writes it. */
  readonly isComputed?: true;
  /** It is not drawn like the others. */
  readonly isSpecial?: true;
}

const TEXTS = [
  '',
  ' ',
  'a',
  'A',
  'a ',
  'ä',
  'ß',
  '007',
  '1e3',
  'null',
  'NULL',
  '\\N',
  '\\x41',
  '\\',
  "it's",
  '"',
  'a,b',
  '{a}',
  '%',
  '?',
  '$1',
  'tab\t',
  'line\r\n',
  '😀',
  '😁',
  '日本',
  '\ufeff',
];
const BYTES = ['\\x', '\\x00', '\\x0000', '\\x20', '\\x5c', '\\x61', '\\x41', '\\xff', '\\xc328'];
const INTEGERS = ['0', '-1', '9', '10', '2147483647', '-2147483648'];
const BIG = ['0', '9007199254740993', '9223372036854775807', '-9223372036854775808'];
const UNSIGNED = ['0', '9223372036854775807', '9223372036854775808', '18446744073709551615'];
const JSONS = ['null', '{}', '[]', '"a"', '1.5', '{"b": [1, null], "a": "😀 \\" \\\\"}', 'true'];
const NO_NUMBERS = ['NaN', 'Infinity', '-Infinity'];
const NUL = { mysql: ['a\0b'], sqlite: ['a\0b'] };
const LARGE = 9 * 1024 * 1024;

const word = (n: number) => `${'kKäZ_'[n % 5]}${n}`;
const bytes = (n: number) => `\\x${(n * 6151).toString(16).padStart(8, '0')}`;
const moment = (n: number) =>
  new Date(Date.UTC(2021, 0, 1) + n * 86_461_000).toISOString().slice(0, 19).replace('T', ' ');
const uuid = (n: number) => {
  const [one, other] = [bytes(n).slice(2), bytes(10_007 - n).slice(2)];
  return `${one}-${other.slice(4)}-1000-8000-0000${other}`;
};

function type(
  family: Family,
  sql: string,
  values: readonly string[],
  rest: Partial<ColumnType> = {},
): ColumnType {
  const [postgres = '', mysql = postgres, sqlite = 'text'] = sql.split(' | ');
  return { family, sql: [postgres, mysql, sqlite], values, ...rest };
}

const COMMON: Readonly<Record<string, ColumnType>> = {
  int: type('number', 'integer | int | integer', INTEGERS, { nth: String }),
  smallint: type('number', 'smallint | smallint | smallint', ['32767', '-32768'], { nth: String }),
  bigint: type('number', 'bigint | bigint | bigint', BIG, {
    nth: (n) => String(9_007_199_254_740_000n + BigInt(n)),
  }),
  money: type('number', 'numeric(12, 2) | decimal(12, 2) | decimal(12, 2)', ['0', '-0.01', '1.1'], {
    nth: (n) => `${n}.50`,
  }),
  double: type(
    'double',
    'double precision | double | real',
    ['0', '0.1', '0.30000000000000004', '1e21', '1.7976931348623157e308', '-2.5e-300'],
    { nth: (n) => String(n / 7), extremes: { postgres: NO_NUMBERS, sqlite: ['Infinity'] } },
  ),
  boolean: type('boolean', 'boolean | tinyint(1) | boolean', ['0', '1'], { isPrefix: true }),
  varchar: type('text', 'varchar(40) | varchar(40) {exact} | varchar(40)', TEXTS, {
    nth: word,
    extremes: NUL,
  }),
  text: type('text', 'text | longtext | text', [...TEXTS, 'long '.repeat(15_000)], {
    extremes: NUL,
  }),
  varbinary: type('bytes', 'bytea | varbinary(40) | blob', BYTES, { nth: bytes }),
  blob: type('bytes', 'bytea | longblob | blob', [...BYTES, `\\x${'00ff'.repeat(35_000)}`]),
  date: type('time', 'date | date | date', ['1000-01-01', '9999-12-31', '2024-02-29'], {
    nth: (n) => moment(n).slice(0, 10),
    extremes: { postgres: ['infinity', '0044-03-15 BC'], mysql: ['0000-00-00', '2024-00-00'] },
  }),
  datetime: type(
    'time',
    'timestamp | datetime(6) | datetime',
    ['1000-01-01 00:00:00', '9999-12-31 23:59:59.999999', '2024-03-31 02:30:00.5'],
    {
      nth: (n) => `${moment(n)}.${n}1`,
      extremes: { postgres: ['-infinity', '10000-01-01 00:00:00'], mysql: ['0000-00-00 00:00:00'] },
    },
  ),
  json: type('json', 'json | json | text', JSONS),
};

const SERVERS: Readonly<Record<string, ColumnType>> = {
  decimal: type(
    'number',
    'numeric(60, 10) | decimal(60, 10)',
    ['0.0000000001', `${'9'.repeat(50)}.9999999999`, `-${'1234567890'.repeat(4)}`],
    { nth: (n) => `${'7'.repeat(38)}${n}.25` },
  ),
  float: type('float', 'real | float | real', ['0.1', '16777216', '1.2345678', '3e38'], {
    nth: (n) => String(n / 10),
    extremes: { postgres: NO_NUMBERS },
  }),
  char: type('padded', 'char(8) | char(8) {exact}', ['', 'a', 'A', ' a', '😀'], { nth: word }),
  seconds: type('time', 'timestamp(0) | datetime', ['2024-01-01 00:00:00'], { nth: moment }),
  instant: type(
    'time',
    'timestamptz | timestamp(6)',
    ['1970-01-02 00:00:00', '2038-01-18 03:14:07.999999', '2024-10-27 01:30:00.25'],
    { nth: (n) => `${moment(n - 9000)}.${n}` },
  ),
  time: type('time', 'time | time(6)', ['00:00:00', '23:59:59.999999', '24:00:00'], {
    nth: (n) => moment(n).slice(11),
    extremes: { mysql: ['838:59:59', '-01:15:00.5'] },
  }),
  uuid: type('text', 'uuid | {uuid}', ['00000000-0000-0000-0000-000000000000'], { nth: uuid }),
  enum: type(
    'text',
    "mood | enum('sad', 'ok', 'Happy', '1', 'it''s')",
    ['sad', 'ok', 'Happy', '1', "it's"],
    {
      isPrefix: true,
    },
  ),
};

const POSTGRES: Readonly<Record<string, ColumnType>> = {
  numeric: type('number', 'numeric | decimal(65, 30)', ['1.0', '1.00', '-0.5', '1e30'], {
    nth: (n) => `${n}.10`,
    extremes: { postgres: ['NaN', '1e80', '1e-40'] },
  }),
  'text key': type('text', 'text | varchar(300) {exact}', TEXTS, {
    nth: word,
    extremes: { postgres: ['k'.repeat(280)] },
  }),
  'icu text': type('text', 'text collate "und-x-icu" | varchar(40) {exact}', TEXTS, { nth: word }),
  domain: type('number', 'amount | int | integer', INTEGERS, { nth: String }),
  jsonb: type('json', 'jsonb | json', JSONS, {
    extremes: { postgres: ['[123456789012345678901234567890.5]'] },
  }),
  array: type('text', 'text[] | text', ['{}', '{NULL,"NULL",""}', '{{a,b},{"c,","\\\\"}}']),
  'int array': type('text', 'integer[] | varchar(40) {exact}', ['{}', '[0:1]={1,2}'], {
    nth: (n) => `{${n},1}`,
  }),
  'enum array': type('text', 'mood[] | text', ['{}', '{ok,sad}']),
  interval: type('text', 'interval | text', ['1 mon', '30 days', '-1 days +02:03:04.5']),
  inet: type('text', 'inet | varchar(50) {exact}', ['::1/64', '192.0.2.0/24'], {
    nth: (n) => `10.0.${n >> 8}.${n & 255}/8`,
  }),
  range: type('text', 'int4range | text', ['empty', '[1,5)', '(,3)']),
  bits: type('text', 'varbit(8) | text', ['', '0', '00', '10101010']),
  'pg point': type('text', 'point | text', ['(0.1,2)', '(-1e+30,0)']),
};

const MYSQL: Readonly<Record<string, ColumnType>> = {
  tinyint: type('number', 'smallint | tinyint | integer', ['-128', '127', '2'], { isPrefix: true }),
  'unsigned int': type('number', 'bigint | int unsigned | integer', ['0', '4294967295'], {
    nth: (n) => String(2 ** 31 - 5000 + n),
  }),
  'unsigned bigint': type('number', 'numeric(20) | bigint unsigned', UNSIGNED, {
    nth: (n) => String(2n ** 63n - 5000n + BigInt(n)),
  }),
  zerofill: type('number', 'bigint | int(8) zerofill | integer', ['0', '42'], { nth: String }),
  bit: type('number', 'numeric(20) | bit(64)', UNSIGNED, { nth: String }),
  year: type('number', 'smallint | year | integer', ['1901', '2155', '0'], { isPrefix: true }),
  'caseless text': type('text', 'text | varchar(40) collate utf8mb4_general_ci', TEXTS, {
    nth: word,
  }),
  latin1: type('text', 'text | varchar(40) character set latin1', ['é', 'É', '€', 'ÿ', 'a '], {
    nth: word,
  }),
  binary: type('bytes', 'bytea | binary(4) | blob', ['\\x00000000', '\\x61202020'], { nth: bytes }),
  set: type('text', "text | set('z', 'a', 'm')", ['', 'z', 'a', 'z,a,m'], { isPrefix: true }),
  'default time': type('time', 'timestamp | datetime default current_timestamp', [moment(1)]),
  'update time': type('time', 'timestamp | datetime on update current_timestamp', [moment(2)]),
  'invisible int': type('number', 'integer | int invisible default 7 | integer', INTEGERS),
  point: type('bytes', 'bytea | point | blob', [
    '\\x000000000101000000000000000000f83f9a9999999999b93f',
  ]),
};

const SQLITE: Readonly<Record<string, ColumnType>> = {
  'sqlite text': type('text', 'text | varchar(40) {exact} | text', TEXTS, { nth: word }),
  nocase: type('text', 'text | varchar(40) {exact} | text collate nocase', TEXTS, { nth: word }),
  'mixed int': type('number', 'bigint | bigint | int', BIG, {
    extremes: { sqlite: ['many', '1.5'] },
  }),
};

const COMPUTED = { isComputed: true, isSpecial: true } as const;
const SPECIAL: Readonly<Record<string, ColumnType>> = {
  // The target has a check that refuses values from 1,000.
  checked: type('number', 'integer | int | integer', ['1', '999', '1000'], { isSpecial: true }),
  tenant: type('number', 'integer | int | integer', ['1', '1', '2'], { isSpecial: true }),
  // PostgreSQL has text in place of these bytes, which needs a converter.
  'bytes of text': type('bytes', 'text | blob | blob', ['\\x', '\\x5c783431', '\\xc3a4'], {
    isSpecial: true,
  }),
  'large blob': type('bytes', 'bytea | longblob | blob', [`\\x${'c3'.repeat(LARGE)}`], {
    isSpecial: true,
  }),
  'large text': type('text', 'text | longtext | text', ['"'.repeat(LARGE)], { isSpecial: true }),
  serial: type('number', 'integer | int | integer', [], COMPUTED),
  'big serial': type('number', 'bigint | bigint unsigned | integer', [], COMPUTED),
  stamp: type('number', 'integer | int | integer', [], COMPUTED),
  generated: type('number', 'integer | int | integer', [], COMPUTED),
  'write time': type('time', 'timestamptz | datetime(6)', [], COMPUTED),
  'write second': type('time', 'timestamptz(0) | datetime', [], COMPUTED),
};

function only(
  types: Readonly<Record<string, ColumnType>>,
  ...sources: readonly Dialect[]
): Readonly<Record<string, ColumnType>> {
  const entries = Object.entries(types);
  return Object.fromEntries(entries.map(([name, each]) => [name, { ...each, sources }]));
}

export const COLUMN_TYPES: Readonly<Record<string, ColumnType>> = {
  ...COMMON,
  ...only(SERVERS, 'postgres', 'mysql'),
  ...only(POSTGRES, 'postgres'),
  ...only(MYSQL, 'mysql'),
  ...only(SQLITE, 'sqlite'),
  ...SPECIAL,
};

export function typeOf({ type: name }: { readonly type: string }): ColumnType {
  const found = COLUMN_TYPES[name];
  if (found === undefined) throw new Error(`the plan has a column of the unknown type ${name}`);
  return found;
}

export function typesOf(dialect: Dialect): readonly string[] {
  return Object.entries(COLUMN_TYPES)
    .filter(([, { isSpecial, sources }]) => !isSpecial && (sources?.includes(dialect) ?? true))
    .map(([name]) => name);
}
