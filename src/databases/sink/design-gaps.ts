// Finds what a table lacks of its source's present design, and writes the statement for each gap.
// A gap is certain only if that statement is known to mean the same as the source's definition.
import { hashText, list } from '../shared/sql-text.ts';
import { isZone, zoneConverter } from '../shared/zone-converter.ts';
import { extraGaps } from './extra-gaps.ts';
import { checkGaps, collationGaps, notNullGaps } from './rule-gaps.ts';
import { hasSameLimits, isOtherDefault, isSameAction } from './same-meaning.ts';
import type { SourceColumn } from './schema.ts';
import { sequenceGaps } from './sequence-gaps.ts';
import type { ForeignKeyDesign, IndexDesign } from './table-design.ts';
import {
  beginsWith,
  CHECK_IT,
  type ColumnPair,
  columnsOf,
  constantsOf,
  converterOf,
  type DesignFacts,
  type DesignGap,
  dropConstraint,
  dropIndex,
  foreignKeyClause,
  hasSameNames,
  inTarget,
  isSame,
  isVerbatim,
  isWhole,
  mayMerge,
  nameFor,
  pick,
  type TablePair,
} from './table-pair.ts';
import { typeGaps } from './type-gaps.ts';

/**
 * Indexes need the collations of their columns, and foreign keys need those indexes. In a table of
 * the user's, the numbering and the indexes that only serve speed are the user's choice.
 */
export function findGaps(facts: DesignFacts): readonly (readonly [TablePair, DesignGap])[] {
  const compared = facts.pairs.filter(({ source }) => source.columns.length > 0);
  const each = (find: (pair: TablePair) => readonly DesignGap[]) =>
    compared.flatMap((pair) => find(pair).map((gap) => [pair, gap] as const));
  const indexesOf = ({ source, target }: TablePair) =>
    source.indexes.filter(({ isUnique }) => isUnique || target.isCreated);
  const gaps = [
    ...each((pair) => [...typeGaps(facts, pair), ...collationGaps(facts, pair)]),
    ...each((pair) => columnsOf(pair).flatMap((column) => columnGaps(facts, pair, column))),
    ...each((pair) => (pair.target.isCreated ? sequenceGaps(facts, pair) : [])),
    ...each((pair) => indexesOf(pair).flatMap((index) => indexGap(facts, pair, index) ?? [])),
    ...each((pair) => pair.source.foreignKeys.flatMap((key) => keyGap(facts, pair, key) ?? [])),
    ...each((pair) => [...notNullGaps(facts, pair), ...checkGaps(facts, pair)]),
  ];
  const gapsOf = (pair: TablePair) => gaps.flatMap(([own, gap]) => (own === pair ? gap : []));
  return [
    ...gaps,
    ...each((pair) => (pair.target.isCreated ? extraGaps(facts, pair, gapsOf(pair)) : [])),
  ];
}

function columnGaps(facts: DesignFacts, pair: TablePair, both: ColumnPair): readonly DesignGap[] {
  const { column, design, stored } = both;
  const { syntax } = facts;
  const [table, name] = [pair.sql, syntax.quote(column.target)];
  const subject = `column ${column.target} of ${pair.from.mapping.target}`;
  const doubt = (kind: string, problem: string, statement: string): DesignGap => ({
    name: `${kind}:${pair.from.mapping.target}.${column.target}`,
    problem: `${subject} ${problem}`,
    statement,
    isCertain: false,
  });
  const gaps: DesignGap[] = [];
  const missing = defaultGap(facts, pair, both);
  if (missing) gaps.push(missing);
  if (design.generated !== undefined && stored.generated === undefined) {
    // SQLite cannot add a stored column.
    const storage = syntax.canAlter ? 'stored' : 'virtual';
    const added = `${name} ${stored.type} generated always as (${design.generated}) ${storage}`;
    const statement = `alter table ${table} drop ${name}; alter table ${table} add ${added}`;
    gaps.push(
      doubt('generated', 'is generated only in the source; check the expression', statement),
    );
  }
  if (design.isStamped && !stored.isStamped) {
    const key = pair.from.key.map(({ target }) => syntax.quote(target));
    const trigger = syntax.quote(nameFor(pair, `${column.target}_stamp`));
    const problem =
      'is set by each update only in the source; accept this, and run after the cutover';
    gaps.push(doubt('on-update', problem, syntax.stamp(table, name, trigger, key)));
  }
  const isFlag = facts.sourceDialect === 'mysql' && /^(tinyint|bit)\(1\)/.test(design.type);
  if (
    isFlag &&
    pair.target.isCreated &&
    syntax.dialect === 'postgres' &&
    stored.type !== 'boolean'
  ) {
    const value = design.default?.value;
    const changes = [`${name} drop default`, `${name} type boolean using ${name} <> 0`];
    if (value !== undefined) changes.push(`${name} set default ${value !== '0'}`);
    const problem = `is a number, but ${design.type} in the source; if it is a boolean`;
    const statement = `alter table ${table} ${list(changes, (change) => `alter ${change}`)}`;
    gaps.push(doubt('boolean', problem, statement));
  }
  return gaps;
}

const READS_CLOCK = /\b(now|curdate|curtime|sysdate)\(|\b(current_(date|time)|localtime)/i;

/** Whether the default, as it is written, may give another time in the target. */
function dependsOnZone(
  { sourceDialect }: DesignFacts,
  { source, target }: TablePair,
  { default: given, type }: ColumnPair['design'],
): boolean {
  if (given === undefined || /with time zone/.test(type)) return false;
  // The catalog shows such a constant as a local time.
  if (sourceDialect === 'mysql' && type.startsWith('timestamp'))
    return source.zone !== undefined && /^[1-9]/.test(given.value ?? '');
  const isLocal = READS_CLOCK.test(given.sql) && !/at time zone|timezone\(/i.test(given.sql);
  return given.value === undefined && isLocal && source.zone !== target.zone;
}

/** A local time of the source as the target takes it. MariaDB and MySQL take only local times. */
function instantOf({ syntax }: DesignFacts, value: string, zone = 'UTC'): string {
  if (syntax.dialect === 'mysql' || !isZone(zone) || /-00\b/.test(value)) return value;
  const instant = zoneConverter(zone)(value, { type: 'timestamp' });
  return syntax.dialect === 'sqlite' ? instant.replace('+00:00', '') : instant;
}

function defaultGap(
  facts: DesignFacts,
  pair: TablePair,
  { column, design, stored }: ColumnPair,
): DesignGap | undefined {
  const { default: given, type } = design;
  // Sequences have a check of their own.
  if (given === undefined || column.native?.isIdentity) return undefined;
  if (stored.generated !== undefined || stored.sequence !== undefined) return undefined;
  const { sourceDialect, syntax } = facts;
  const isForeign = sourceDialect !== syntax.dialect;
  // A zero date arrives as null.
  if (isForeign && /^(date|timestamp)/.test(type) && given.value?.startsWith('0000-'))
    return undefined;
  const isShifted = dependsOnZone(facts, pair, design);
  const isConverted = converterOf(pair, column) !== undefined;
  const isOther = !isShifted && !isConverted && isOtherDefault(given, stored, !isForeign);
  if (stored.default !== undefined && !isOther) return undefined;
  const { zone } = pair.source;
  const isUtc = /with time zone/.test(type) && !/with time zone/.test(stored.type);
  const clock = isShifted ? (zone ?? 'UTC') : isUtc ? 'UTC' : undefined;
  const now = given.isNow ? syntax.now(stored.type, clock) : undefined;
  const value = isShifted && given.value ? instantOf(facts, given.value, zone) : given.value;
  const translated = value === undefined ? now : syntax.constant(value, stored.type);
  // In SQLite, a column without a type keeps the type of its default.
  const known = isForeign || sourceDialect !== 'sqlite' ? translated : `(${given.sql})`;
  const sql = known ?? `(${given.sql})`;
  const isTranslated = known !== undefined || isVerbatim(facts, pair);
  const isCertain = isTranslated && !isShifted && !given.isGarbled && !isConverted;
  const { target } = pair.from.mapping;
  const reason = isShifted ? `, which depends on the source's time zone, ${zone ?? 'UTC'}` : '';
  const advice = isCertain ? '' : reason + CHECK_IT;
  const fact = isOther ? 'has another default than its source' : 'lacks its default';
  const name = syntax.quote(column.target);
  // MySQL's `set default` refuses some expressions that `modify` takes.
  const change =
    stored.attributes !== undefined && sql.startsWith('(')
      ? `modify ${name} ${stored.attributes}`
      : `alter column ${name} set`;
  return {
    name: `default:${target}.${column.target}`,
    problem: `column ${column.target} of ${target} ${fact}${advice}`,
    statement: syntax.canAlter ? `alter table ${pair.sql} ${change} default ${sql}` : undefined,
    isCertain: isCertain && !isOther,
    clause: { column: column.target, sql: `default ${sql}` },
  };
}

function indexGap(facts: DesignFacts, pair: TablePair, index: IndexDesign): DesignGap | undefined {
  const { sourceDialect, syntax } = facts;
  const { isPlain, isUnique } = index;
  const own = pick(pair, index.columns);
  if (own === undefined) return undefined;
  const columns = isUnique ? [...constantsOf(pair), ...own] : own;
  const names = columns.map(({ target }) => target);
  const { name: table, target } = pair.from.mapping;
  const keepsName =
    !index.name.startsWith('sqlite_') &&
    index.name !== 'PRIMARY' &&
    (sourceDialect === 'mysql' ? syntax.dialect === 'mysql' : table === target);
  const name = keepsName ? index.name : nameFor(pair, index.name.replace(/^sqlite_/, ''));
  const isExact = isVerbatim(facts, pair);
  const wanted = { ...index, name, columns: names };
  if (pair.target.indexes.some((other) => serves(pair, other, wanted, isExact))) return undefined;
  const stale = pair.target.indexes.find((other) => isSame(other.name, name));
  const lengths = columns.map((it) =>
    syntax.prefixLength?.(inTarget(pair, it)?.type ?? '', columns.length),
  );
  const parts = list(
    names,
    (each, at) => syntax.quote(each) + (lengths[at] ? `(${lengths[at]})` : ''),
  );
  const isTranslated = isExact || (isPlain && !(isUnique && lengths.some(Boolean)));
  const holds = !isUnique || (isWhole(facts, pair) && !mayMerge(pair, own));
  const kind = isUnique ? 'unique ' : index.kind && !isPlain ? `${index.kind} ` : '';
  const definition = isExact || !isPlain ? index.definition : `(${parts})`;
  const quoted = syntax.quote(name);
  const advice = isTranslated ? '' : CHECK_IT;
  const create =
    isExact && index.constraint !== undefined
      ? `alter table ${pair.sql} add constraint ${quoted} ${index.constraint}`
      : `create ${kind}index ${quoted} on ${pair.sql} ${definition}`;
  const drop = stale && dropIndex(syntax, pair, stale);
  // In MariaDB and MySQL, a foreign key may need the index at every moment.
  const next =
    syntax.dialect === 'mysql' ? `, add ${kind}index ${quoted} ${definition}` : `; ${create}`;
  const fact = stale === undefined ? 'lacks' : 'has another version of';
  return {
    name: `index:${target}.${index.name}`,
    problem: `table ${target} ${fact} the ${kind}index ${index.name}${advice}`,
    statement: drop === undefined ? create : drop + next,
    isCertain: isTranslated && holds && stale === undefined,
    replaces: stale?.name,
  };
}

/** Whether an index of the target does the work of `wanted`, which has the target's names. */
function serves(
  pair: TablePair,
  other: IndexDesign,
  wanted: IndexDesign,
  isExact: boolean,
): boolean {
  const covers = wanted.isUnique
    ? other.isUnique && hasSameNames(other.columns, wanted.columns)
    : beginsWith(other.columns, wanted.columns);
  if (!pair.target.isCreated && covers) return true;
  if (!isSame(other.name, wanted.name)) return wanted.isPlain && other.isPlain && covers;
  if (other.isUnique !== wanted.isUnique) return false;
  if (isExact) return covers && hasSameLimits(other.definition, wanted.definition);
  // The user has translated such an index, perhaps into one on an expression.
  return covers || !wanted.isPlain || !other.isPlain;
}

/** The quoted name that a table outside the stream probably has in the target. */
function guessName({ sourceDialect, syntax }: DesignFacts, id: string): string {
  if (sourceDialect !== 'postgres') return syntax.quote(id);
  if (syntax.dialect === 'postgres') return id;
  return syntax.quote(id.replace(/^"(?:[^"]|"")*"\."|"$/g, '').replaceAll('""', '"'));
}

function keyGap(facts: DesignFacts, pair: TablePair, key: ForeignKeyDesign): DesignGap | undefined {
  const { sourceDialect, syntax } = facts;
  const database = key.parentDatabase === undefined ? '' : `${syntax.quote(key.parentDatabase)}.`;
  const parent = facts.pairs.find(({ from }) => database === '' && from.native?.id === key.parent);
  const [own, theirs] = [pick(pair, key.columns), parent && pick(parent, key.parentColumns)];
  if (own === undefined || (parent !== undefined && theirs === undefined)) return undefined;
  const namesOf = (table: TablePair, columns: readonly SourceColumn[]) =>
    [...(parent ? constantsOf(table) : []), ...columns].map(({ target }) => target);
  const names = namesOf(pair, own);
  const parentNames = parent && theirs ? namesOf(parent, theirs) : key.parentColumns;
  const parentSql = parent?.sql ?? database + guessName(facts, key.parent);
  // Another stream may have given the parent any name, and added constant columns.
  const present = pair.target.foreignKeys.filter(({ columns, parent: id }) =>
    parent === undefined
      ? names.every((name) => columns.some((each) => isSame(each, name)))
      : id === parent.id && hasSameNames(columns, names),
  );
  const actsAlike = ({ actions }: ForeignKeyDesign) =>
    actions === undefined || (key.actions ?? []).every((it, at) => isSameAction(it, actions[at]));
  if (present.some(actsAlike)) return undefined;
  const isMysql = syntax.dialect === 'mysql';
  const keepsName =
    sourceDialect === syntax.dialect && pair.from.mapping.name === pair.from.mapping.target;
  const name =
    (keepsName && key.name) ||
    nameFor(pair, `${names.join('_')}_${hashText(parent?.id ?? key.parent).slice(0, 4)}`);
  const stale = present[0] ?? pair.target.foreignKeys.find((it) => isSame(it.name ?? '', name));
  const renamed = { ...key, name, columns: names, parentColumns: parentNames };
  const sql = foreignKeyClause(syntax, renamed, parentSql);
  const isTranslated =
    key.actions !== undefined &&
    (key.validity === '' || syntax.dialect === 'postgres') &&
    !(isMysql && (key.deferral !== '' || key.actions.includes('set default')));
  const holds =
    parent !== undefined &&
    [pair, parent].every((table) => isWhole(facts, table)) &&
    !mayMerge(parent, theirs ?? []);
  const other = parent?.from.mapping.target ?? `${parentSql}, which is not part of this stream`;
  const { target } = pair.from.mapping;
  const advice = isTranslated ? '' : CHECK_IT;
  const fact = stale === undefined ? 'lacks' : 'has another version of';
  const steps = [
    dropConstraint(syntax, pair, stale?.name) ?? [],
    `alter table ${pair.sql} add ${sql}`,
  ];
  return {
    name: `foreign-key:${target}.${own.map((column) => column.target).join(',')}`,
    problem: `table ${target} ${fact} its foreign key to ${other}${advice}`,
    statement: syntax.canAlter ? steps.flat().join('; ') : undefined,
    isCertain: isTranslated && holds && !mayMerge(pair, own) && stale === undefined,
    replaces: stale?.name,
    clause: { sql },
  };
}
