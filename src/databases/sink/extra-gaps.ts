// Finds the rules that a created table has kept after a migration has removed them from its source.
// In a table of the user's, a further rule is part of the design.
import { isJsonCheck, isSameCheck, modify, wantedChecks } from './rule-gaps.ts';
import {
  columnsOf,
  constantsOf,
  type DesignFacts,
  type DesignGap,
  dropConstraint,
  dropIndex,
  hasSameNames,
  isSame,
  pick,
  type TablePair,
} from './table-pair.ts';

/** `others` are the table's other gaps, whose statements may replace a rule. */
export function extraGaps(
  facts: DesignFacts,
  pair: TablePair,
  others: readonly DesignGap[],
): readonly DesignGap[] {
  const { syntax } = facts;
  const { from, source, target } = pair;
  const isKept = ({ name }: { readonly name: string | undefined }) =>
    !others.some(({ replaces }) => replaces !== undefined && replaces === name);
  const constants = constantsOf(pair).map((column) => column.target);
  const isOwn = (name: string) => !constants.some((constant) => isSame(constant, name));
  const isIn = (
    rules: readonly { readonly columns: readonly string[] }[],
    names: readonly string[],
  ) =>
    rules.some(({ columns }) =>
      hasSameNames(pick(pair, columns)?.map((it) => it.target) ?? [], names.filter(isOwn)),
    );
  const uniques = [
    ...source.indexes.filter(({ isUnique }) => isUnique),
    { columns: from.shape.key },
  ];
  const checks = wantedChecks(facts, pair);
  return [
    ...target.indexes
      .filter((it) => it.isUnique && it.isPlain && isKept(it) && !isIn(uniques, it.columns))
      .map((it) => extra(pair, 'index', it.name, 'the unique index', dropIndex(syntax, pair, it))),
    ...target.foreignKeys
      .filter((key) => isKept(key) && !isIn(source.foreignKeys, key.columns))
      .map(({ columns, name }) =>
        extra(
          pair,
          'foreign-key',
          columns.join(','),
          'a foreign key on',
          dropConstraint(syntax, pair, name),
        ),
      ),
    ...target.checks
      .filter(
        (it) =>
          isKept(it) && !isJsonCheck(it) && !checks.some((check) => isSameCheck(pair, check, it)),
      )
      .map(({ name }) =>
        extra(pair, 'check', name, 'the check', dropConstraint(syntax, pair, name)),
      ),
    ...extraColumnGaps(facts, pair),
  ];
}

function extraColumnGaps({ syntax }: DesignFacts, pair: TablePair): readonly DesignGap[] {
  const alter = (change: string) =>
    syntax.canAlter ? `alter table ${pair.sql} ${change}` : undefined;
  return columnsOf(pair).flatMap(({ column, design, stored }) => {
    if (column.native?.isIdentity) return [];
    const name = syntax.quote(stored.name);
    const gaps: DesignGap[] = [];
    if (stored.default !== undefined && design.default === undefined)
      gaps.push(
        extra(pair, 'default', stored.name, 'a default for', alter(`alter ${name} drop default`)),
      );
    if (stored.isRequired && !design.isRequired && !column.isKey) {
      const attributes = stored.attributes?.replace(/ not null$/, ' null');
      const change = attributes ? modify(name, stored, attributes) : `alter ${name} drop not null`;
      gaps.push(extra(pair, 'not-null', stored.name, 'not null on', alter(change)));
    }
    return gaps;
  });
}

function extra(
  { from: { mapping } }: TablePair,
  kind: string,
  part: string,
  what: string,
  statement: string | undefined,
): DesignGap {
  const remedy = statement === undefined ? '; create the table again without that' : '';
  return {
    name: `extra-${kind}:${mapping.target}.${part}`,
    problem: `table ${mapping.target} has ${what} ${part}, but its source does not${remedy}`,
    statement,
    isCertain: false,
  };
}
