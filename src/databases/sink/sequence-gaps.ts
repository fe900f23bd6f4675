// A created column is numbered from 1 in steps of 1, by a counter of its own. This finds where a
// source in PostgreSQL numbers it in another way. `cutOver` moves the sequences to their positions.
import {
  type ColumnPair,
  columnsOf,
  constantsOf,
  converterOf,
  type DesignFacts,
  type DesignGap,
  type TablePair,
} from './table-pair.ts';

export function sequenceGaps(facts: DesignFacts, pair: TablePair): readonly DesignGap[] {
  return columnsOf(pair).flatMap((each) => sequenceGap(facts, pair, each) ?? []);
}

function sequenceGap(
  { syntax }: DesignFacts,
  pair: TablePair,
  { column, design, stored }: ColumnPair,
): DesignGap | undefined {
  const [wanted, found] = [design.sequence, stored.sequence];
  if (wanted === undefined) return undefined;
  const { target } = pair.from.mapping;
  const name = `sequence:${target}.${column.target}`;
  const subject = `column ${column.target} of ${target}`;
  if (syntax.dialect !== 'postgres') {
    if (wanted.step === '1' && !wanted.isShared) return undefined;
    const how = wanted.isShared ? 'together with other columns' : `in steps of ${wanted.step}`;
    const remedy = 'if the application relies on that, let it choose the values';
    const problem = `${subject} is numbered ${how} only in the source; ${remedy}`;
    return { name, problem, statement: undefined, isCertain: false };
  }
  // A column without any numbering has a finding of its own.
  if (found === undefined) return undefined;
  const keepsName = pair.from.native?.id === pair.id;
  const given = design.default?.sql;
  const isFormula = given !== undefined && !/^nextval\('[^()]*'::regclass\)$/.test(given);
  const isPlain = wanted.isOwned && !wanted.isShared && !isFormula;
  const hasName = found.sql === wanted.sql;
  const quoted = syntax.quote(column.target);
  const alter = `alter table ${pair.sql} alter column ${quoted}`;
  const steps: string[] = [];
  if (isPlain || (hasName && stored.default?.sql === given)) {
    if (found.options !== wanted.options)
      steps.push(`alter sequence ${found.sql} ${wanted.options} restart`);
    if (keepsName && !hasName)
      steps.push(`alter sequence ${found.sql} rename to ${syntax.quote(wanted.name)}`);
  } else {
    steps.push(`${alter} drop identity if exists`, `${alter} drop default`);
    if (found.isOwned && !found.isShared) steps.push(`drop sequence if exists ${found.sql}`);
    steps.push(`${wanted.setup}create sequence if not exists ${wanted.sql} ${wanted.options}`);
    if (wanted.isOwned && keepsName)
      steps.push(`alter sequence ${wanted.sql} owned by ${pair.sql}.${quoted}`);
    steps.push(`${alter} set default ${given}`);
  }
  if (steps.length === 0) return undefined;
  const isAlone = constantsOf(pair).length === 0 && converterOf(pair, column) === undefined;
  return {
    name,
    problem: `${subject} is not numbered as by ${wanted.sql}; run this before the cutover`,
    statement: steps.join('; '),
    isCertain: isAlone && (isPlain || keepsName),
  };
}
