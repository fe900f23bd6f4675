// Finds the columns that take values in the source, but would refuse or round them in the target.
// The stream only notices that once a row has such a value.
import { modify } from './rule-gaps.ts';
import type { DialectName } from './table-design.ts';
import {
  type ColumnPair,
  columnsOf,
  converterOf,
  type DesignFacts,
  type DesignGap,
  isSame,
  type TablePair,
} from './table-pair.ts';

/** Only types of one family are compared. */
interface Capacity {
  readonly family: 'text' | 'number' | 'float' | 'time';
  /** Characters; or decimal digits before the point, or of a float, or of a second. */
  readonly size: number;
  /** The digits after the point. */
  readonly scale?: number;
}

/** No database takes much more than this in one value. */
const ANY_LENGTH = 1e9;
const TEXTS: Readonly<Record<string, number>> = {
  tinytext: 2 ** 8 - 1,
  text: 2 ** 16 - 1,
  mediumtext: 2 ** 24 - 1,
};
const BITS: Readonly<Record<string, number>> = {
  tinyint: 7,
  smallint: 15,
  mediumint: 23,
  int: 31,
  integer: 31,
  bigint: 63,
};
/** The widest `decimal` of MariaDB and MySQL, which stands for a `numeric` without a precision. */
const ANY_NUMBER: Capacity = { family: 'number', size: 35, scale: 30 };
/** An index of MariaDB or MySQL may leave a column no room for more. */
const INDEXED_LENGTH = 255;

const digitsOf = (bits: number) => bits * Math.log10(2);

function capacityOf(dialect: DialectName, type: string, hasSign: boolean): Capacity | undefined {
  if (dialect === 'sqlite' || type.endsWith(']')) return undefined;
  const [, name = '', first, second = 0] =
    /^(\w+)(?: varying)?(?:\((\d+)(?:, ?(\d+))?\))?/.exec(type) ?? [];
  const [given, scale] = [first === undefined ? undefined : Number(first), Number(second)];
  if (/^((var)?char|character|(tiny|medium|long)?text)$/.test(name)) {
    const limit = dialect === 'mysql' ? TEXTS[name] : undefined;
    return { family: 'text', size: given ?? limit ?? ANY_LENGTH };
  }
  const bits = BITS[name];
  if (bits !== undefined)
    return { family: 'number', size: digitsOf(bits + Number(hasSign && /unsigned/.test(type))) };
  if (name === 'numeric' || name === 'decimal')
    return given === undefined ? ANY_NUMBER : { family: 'number', size: given - scale, scale };
  if (/^(real|float|double)$/.test(name))
    return { family: 'float', size: name === 'double' ? 15 : 6 };
  if (!/^(datetime|timestamp|time)$/.test(name)) return undefined;
  return { family: 'time', size: given ?? (dialect === 'mysql' ? 0 : 6) };
}

/** A type of the target with that capacity, in place of `present`. */
function typeFor(dialect: DialectName, wanted: Capacity, present: string): string {
  const { family, scale = 0, size } = wanted;
  if (family === 'float') return 'double precision';
  if (family === 'time') return present.replace(/^(\w+)(\(\d\))?/, `$1(${size})`);
  if (family === 'text') {
    if (size <= 4000) return `varchar(${size})`;
    return dialect === 'mysql' ? 'longtext' : 'text';
  }
  if (wanted === ANY_NUMBER && dialect === 'postgres') return 'numeric';
  const whole = ['smallint', 'integer', 'bigint'].find((it) => digitsOf(BITS[it] ?? 0) >= size);
  return (scale === 0 && whole) || `decimal(${Math.ceil(size) + scale}, ${scale})`;
}

/** The type that the column needs; undefined if its own is wide enough. */
function findWiderType(
  { sourceDialect, syntax: { dialect } }: DesignFacts,
  { target }: TablePair,
  { design, stored }: ColumnPair,
): string | undefined {
  const [own, present] = [design.baseType ?? design.type, stored.baseType ?? stored.type];
  const isSameDialect = sourceDialect === dialect;
  // An ORM makes a key `unsigned` only where the database has such types.
  const hasSign = target.isCreated || isSameDialect;
  const [wanted, found] = [
    capacityOf(sourceDialect, own, hasSign),
    capacityOf(dialect, present, true),
  ];
  if (wanted === undefined || wanted.family !== found?.family || found === ANY_NUMBER)
    return undefined;
  if (wanted.size <= found.size && (wanted.scale ?? 0) <= (found.scale ?? 0)) return undefined;
  if (isSameDialect) return own;
  const isIndexed = target.indexes.some(
    ({ columns, isPlain }) => isPlain && columns.some((it) => isSame(it, stored.name)),
  );
  if (dialect === 'mysql' && isIndexed && wanted.size > INDEXED_LENGTH) return undefined;
  // Such a column is already the nearest that MariaDB and MySQL have.
  if (dialect === 'mysql' && present === 'decimal(65,30)') return undefined;
  return typeFor(dialect, wanted, present);
}

function changeType(
  { syntax }: DesignFacts,
  pair: TablePair,
  both: ColumnPair,
  type: string,
): string {
  const { column, stored } = both;
  const name = syntax.quote(stored.name);
  if (stored.attributes !== undefined) {
    const isCounted = column.native?.isIdentity && stored.default === undefined;
    const attributes = type + stored.attributes.slice(stored.type.length);
    const counter = isCounted ? ' auto_increment' : '';
    return `alter table ${pair.sql} ${modify(name, stored, attributes)}${counter}`;
  }
  const collation = stored.collation ? ` collate ${stored.collation.sql}` : '';
  const statement = `alter table ${pair.sql} alter ${name} type ${type}${collation}`;
  const isCounted = stored.sequence !== undefined && BITS[type] !== undefined;
  return isCounted ? `${statement}; alter sequence ${stored.sequence?.sql} as ${type}` : statement;
}

/** The statement that adds the values which only the source's enum has. */
function addMembers(facts: DesignFacts, pair: TablePair, both: ColumnPair): string | undefined {
  const { design, stored } = both;
  const { members } = stored;
  const missing = design.members?.filter((it) => members?.includes(it) === false) ?? [];
  if (missing.length === 0) return undefined;
  const texts = missing.map((member) => facts.syntax.constant(member, ''));
  if (facts.syntax.dialect === 'mysql')
    return changeType(facts, pair, both, `${stored.type.slice(0, -1)},${texts.join(',')})`);
  const type = stored.baseType ?? stored.type;
  return texts.map((text) => `alter type ${type} add value if not exists ${text}`).join('; ');
}

export function typeGaps(facts: DesignFacts, pair: TablePair): readonly DesignGap[] {
  const { target } = pair.from.mapping;
  return columnsOf(pair).flatMap((both) => {
    const { column, design, stored } = both;
    if (converterOf(pair, column) !== undefined) return [];
    const type = findWiderType(facts, pair, both);
    const statement = type ? changeType(facts, pair, both, type) : addMembers(facts, pair, both);
    if (statement === undefined) return [];
    const subject = `column ${column.target} of ${target}`;
    return {
      name: `type:${target}.${column.target}`,
      problem: `${subject} is ${stored.type}, which holds less than the source's ${design.type}`,
      statement,
      isCertain: false,
    };
  });
}
