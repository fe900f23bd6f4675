// Finds the columns that ignore case only in the source. In MariaDB and MySQL that is nearly all
// text, so the tables share one gap, whose script has a line for each table.
import { list } from '../shared/sql-text.ts';
import { modify, sameCollationGap } from './rule-gaps.ts';
import type { ColumnDesign, DesignSyntax } from './table-design.ts';
import {
  columnsOf,
  type DesignFacts,
  type DesignGap,
  dropConstraint,
  foreignKeyClause,
  isSame,
  type TablePair,
} from './table-pair.ts';

/** The columns of the target that have to change. */
type StrictColumns = ReadonlyMap<TablePair, readonly ColumnDesign[]>;

const TEXT = /^(character( varying)?|bpchar|(var)?char|(tiny|medium|long)?text)(\(\d+\))?$/;

/** No two kinds of database agree on which texts are equal, so this gap is never certain. */
export function caseGap(facts: DesignFacts): DesignGap | undefined {
  const { syntax } = facts;
  const strict: StrictColumns = new Map(
    facts.pairs
      .map((pair) => [pair, findStrict(facts, pair)] as const)
      .filter(([, columns]) => columns.length > 0),
  );
  if (strict.size === 0) return undefined;
  const count = [...strict.values()].flat().length;
  const fact = `the target distinguishes 'a' from 'A' in ${count} of its columns`;
  const limit = syntax.dialect === 'postgres' ? ' (citext has no maximum length)' : '';
  const advice = `change those where the application relies on it${limit}, and accept the rest`;
  const changes = [...strict].map(([{ sql }, columns]) => {
    const parts = list(columns, (column) => ignoreCase(syntax, column));
    return syntax.canAlter ? `alter table ${sql} ${parts}` : `${sql}: ${parts}`;
  });
  const problem = `${fact}, but the source does not; ${advice}`;
  const gap = { name: 'collation', problem, isCertain: false };
  if (!syntax.canAlter)
    return { ...gap, statement: undefined, clause: { sql: changes.join(';\n') } };
  const keys = findLinks(syntax, strict);
  const script = [
    ...(syntax.dialect === 'postgres' ? ['create extension if not exists citext'] : []),
    ...keys.map(({ drop }) => drop),
    ...changes,
    ...keys.map(({ add }) => add),
  ];
  return { ...gap, statement: `${script.join(';\n')};` };
}

function findStrict(facts: DesignFacts, pair: TablePair): readonly ColumnDesign[] {
  return columnsOf(pair).flatMap((each) => {
    const { design, stored } = each;
    const isLost = design.collation?.isLoose && !stored.collation?.isLoose;
    const isText = facts.syntax.dialect === 'sqlite' || TEXT.test(stored.baseType ?? stored.type);
    return isLost && isText && sameCollationGap(facts, pair, each) === undefined ? [stored] : [];
  });
}

/** Before PostgreSQL 18, a collation that ignores case would make every `like` fail. */
function ignoreCase({ dialect, quote }: DesignSyntax, column: ColumnDesign): string {
  const name = quote(column.name);
  if (dialect === 'postgres') return `alter ${name} type citext`;
  if (dialect === 'sqlite') return `${name} ${column.type} collate nocase`;
  const nullable = column.isRequired ? 'not null' : 'null';
  return modify(name, column, `${column.type} collate utf8mb4_unicode_ci ${nullable}`);
}

/** Both ends of a foreign key must compare alike, so the key is absent while they change. */
function findLinks(
  syntax: DesignSyntax,
  strict: StrictColumns,
): readonly { readonly drop: string; readonly add: string }[] {
  const changes = (pair: TablePair, names: readonly string[]) =>
    strict.get(pair)?.some((column) => names.some((name) => isSame(name, column.name)));
  return [...strict.keys()].flatMap((child) =>
    child.target.foreignKeys.flatMap((key) => {
      const parent = [...strict.keys()].find(({ id }) => id === key.parent);
      if (parent === undefined || key.name === undefined || key.actions === undefined) return [];
      if (!changes(child, key.columns) || !changes(parent, key.parentColumns)) return [];
      const clause = foreignKeyClause(syntax, { ...key, name: key.name }, parent.sql);
      return {
        drop: `${dropConstraint(syntax, child, key.name)}`,
        add: `alter table ${child.sql} add ${clause}`,
      };
    }),
  );
}
