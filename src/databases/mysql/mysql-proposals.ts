// The statements that create tables and columns in MariaDB and MySQL, with types that keep every
// value as far as these servers have such types.
import { list } from '../shared/sql-text.ts';
import { baseTypeOf, type SourceColumn, type SourceTable } from '../sink/schema.ts';
import { CREATED_MARK } from '../sink/table-design.ts';
import { quoteMysqlName } from './mysql-catalog.ts';

export interface ProposalTarget {
  readonly isMariadb: boolean;
  readonly collations: ReadonlySet<string>;
}

/** InnoDB's limits are 3,072 bytes for a key and 65,535 for a row, at four bytes a character. */
const MAX_KEY_BYTES = 3072;
const MAX_ROW_CHARACTERS = 12_000;
/** What a row keeps free for the columns of foreign keys. */
const MAX_LINKED_CHARACTERS = 2400;
/** No other type takes more room in a key. */
const FIXED_BYTES = 36 * 4;

const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^(smallint|bigint|date)$/, '$1'],
  [/^integer$/, 'int'],
  [/^boolean$/, 'tinyint(1)'],
  [/^real$/, 'float'],
  [/^double precision$/, 'double'],
  [/^timestamp[^[]*$/, 'datetime(6)'],
  [/^time(\(\d\))?( without time zone)?$/, 'time(6)'],
  [/^uuid$/, 'char(36)'],
];

/** The collation that distinguishes all strings. */
export function exactText({ isMariadb }: Pick<ProposalTarget, 'isMariadb'>): string {
  return `character set utf8mb4 collate utf8mb4_${isMariadb ? 'nopad' : '0900'}_bin`;
}

/** The type for a column whose values have a fixed size; undefined for strings and bytes. */
function fixedType(type: string): string | undefined {
  if (type === 'numeric') return 'decimal(65, 30)';
  const [, precision, scale = '0'] = /^numeric\((\d+)(?:, ?(\d+))?\)$/.exec(type) ?? [];
  const isDecimal = Number(precision) <= 65 && Number(scale) <= Math.min(30, Number(precision));
  if (isDecimal) return `decimal(${precision}, ${scale})`;
  const found = TYPES.find(([pattern]) => pattern.test(type));
  return found && type.replace(...found);
}

function lengthOf(column: SourceColumn): number | undefined {
  const length = /^(?:character varying|varchar|character)\((\d+)\)$/.exec(baseTypeOf(column))?.[1];
  return length === undefined ? undefined : Number(length);
}

const ONLY_IN_MARIADB: Readonly<Record<string, string>> = {
  uuid: 'char(36)',
  inet4: 'varchar(15)',
  inet6: 'varchar(45)',
};

/** The type that the column has in MariaDB or MySQL. */
function sameType({ native }: SourceColumn, target: ProposalTarget): string | undefined {
  if (native === undefined) return undefined;
  const { text, type } = native;
  if (text === undefined) return (target.isMariadb ? undefined : ONLY_IN_MARIADB[type]) ?? type;
  // The catalog shows a character of four bytes in the members of an enum or a set as `?`.
  if (/^(enum|set).*\?/s.test(type)) return `varchar(255) ${exactText(target)}`;
  if (target.collations.has(text.collation)) return `${type} collate ${text.collation}`;
  return `${type} ${exactText(target)}`;
}

/** `maxLength` limits a string; one that may be longer gets a type without a length. */
function typeOf(
  column: SourceColumn,
  target: ProposalTarget,
  maxLength: number,
  isIndexed = column.isKey,
): string {
  const type = baseTypeOf(column);
  const known = column.dialect === 'mysql' ? sameType(column, target) : fixedType(type);
  if (known !== undefined) return known;
  if (type === 'bytea') return isIndexed ? `varbinary(${4 * maxLength})` : 'longblob';
  const length = lengthOf(column) ?? Number.POSITIVE_INFINITY;
  const isBounded = isIndexed || length <= maxLength;
  const text = isBounded ? `varchar(${Math.min(length, maxLength)})` : 'longtext';
  return `${text} ${exactText(target)}`;
}

/** The column allows null, because the table may have rows. */
export function defineColumn(column: SourceColumn, target: ProposalTarget): string {
  return `${quoteMysqlName(column.target)} ${typeOf(column, target, 255)}`;
}

/** The most characters that each string may have, if these columns are to fit into one index. */
function lengthInIndex(columns: readonly SourceColumn[]): number {
  const strings = columns.filter((column) => fixedType(baseTypeOf(column)) === undefined).length;
  const bytes = MAX_KEY_BYTES - FIXED_BYTES * (columns.length - strings);
  return Math.max(1, Math.floor(bytes / 4 / Math.max(1, strings)));
}

/** The limits of the strings on either end of a foreign key, which needs them whole in an index. */
function linkedLengths({ columns, native }: SourceTable): ReadonlyMap<SourceColumn, number> {
  const ends = (native?.foreignKeys ?? []).flatMap((key) => [
    ...(key.child === native?.id ? [key.columns] : []),
    ...(key.parent === native?.id ? [key.parentColumns] : []),
  ]);
  const lengths = new Map<SourceColumn, number>();
  for (const names of ends) {
    const end = columns.filter((it) => it.constant !== undefined || names.includes(it.name));
    for (const column of end) {
      if (column.isKey || fixedType(baseTypeOf(column)) !== undefined) continue;
      lengths.set(column, Math.min(lengthInIndex(end), lengths.get(column) ?? MAX_KEY_BYTES));
    }
  }
  return lengths;
}

export function proposeTable(source: SourceTable, target: ProposalTarget): string {
  const { clauses, columns, key, mapping } = source;
  const keyLength = lengthInIndex(key);
  const linked = linkedLengths(source);
  const short = columns.map(lengthOf).filter((length) => length !== undefined && length <= 1000);
  const total = short.reduce((sum: number, length = 0) => sum + length, 0);
  const maxLength = total <= MAX_ROW_CHARACTERS ? 1000 : MAX_ROW_CHARACTERS / short.length;
  const room = MAX_LINKED_CHARACTERS + Math.max(0, MAX_ROW_CHARACTERS - total);
  // A table has one counter, and that would replace null by a number.
  const numbered = [...key, ...columns].find(
    (column) =>
      column.native?.isIdentity === true &&
      (column.isKey || !column.isNullable) &&
      /^(\w*int|float|double)\b/.test(typeOf(column, target, maxLength)),
  );
  const definitions = list(columns, (column) => {
    const limit = linked.get(column);
    const type =
      limit === undefined
        ? typeOf(column, target, column.isKey ? keyLength : maxLength)
        : typeOf(column, target, Math.min(limit, Math.floor(room / linked.size)), true);
    const isNumbered = column === numbered;
    // Only a column that begins an index can be numbered.
    const index = isNumbered && column !== key[0] ? `, key (${quoteMysqlName(column.target)})` : '';
    // Without `null`, older servers make a `timestamp` required.
    const nullable = type.startsWith('timestamp') ? ' null' : '';
    const suffix = column.isNullable && !column.isKey ? nullable : ' not null';
    const numbering = isNumbered ? ' auto_increment' : '';
    return `${quoteMysqlName(column.target)} ${type}${suffix}${numbering}${index}`;
  });
  const names = list(key, ({ target: name }) => quoteMysqlName(name));
  const table = quoteMysqlName(mapping.target);
  const mark = clauses ? ` comment '${CREATED_MARK}'` : '';
  return `create table ${table} (${definitions}, primary key (${names})) engine = InnoDB${mark}`;
}
