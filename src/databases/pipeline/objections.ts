// Refuses a setup that is unsafe, or that has a blind spot which no option accepts.
import type { BlindSpot, ChangeSink, SourceDescription } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';

/** The options that the host has given, of those that accept a blind spot. */
export type AcceptingOptions = readonly NonNullable<BlindSpot['acceptedBy']>[];

/** An objection may end with its statements. */
const STATEMENTS = /^(.*?): ((?:create|alter|drop|grant) .*)$/s;

/** Throws ERR_SCHEMA with every reason against the setup. */
export function raiseObjections(
  { blindSpots = [], objections = [] }: SourceDescription,
  sink: ChangeSink,
  given: AcceptingOptions,
): void {
  const spots = blindSpots.flatMap(({ acceptedBy = 'copyEveryMs', reason }) => {
    if (given.includes(acceptedBy)) return [];
    const [, fact = reason, statement] = STATEMENTS.exec(reason) ?? [];
    const remedy = statement === undefined ? '' : `, or run this: ${statement}`;
    return [`${fact}; accept that with the option ${acceptedBy}${remedy}`];
  });
  const all = [...new Set([...objections, ...spots, ...(sink.objections ?? [])])];
  const [first, ...others] = all;
  if (first === undefined) return;
  if (others.length === 0) throw new CoxswainError('ERR_SCHEMA', first);
  const errors = others.map((other) => new CoxswainError('ERR_SCHEMA', other));
  const cause = new AggregateError(errors, 'the other reasons');
  throw new CoxswainError('ERR_SCHEMA', combine(all), { cause });
}

/** The result ends with all statements, to be pasted at once. */
function combine(objections: readonly string[]): string {
  const parts = objections.map((objection) => STATEMENTS.exec(objection)?.slice(1) ?? [objection]);
  const reasons = parts
    .map(([reason], at) => `(${at + 1}) ${reason?.replace(/run this$/, 'run its statement')}.`)
    .join(' ');
  const statements = [...new Set(parts.flatMap(([, statement]) => statement ?? []))];
  const remedy = statements.length === 0 ? '' : ` The statements are: ${statements.join('; ')}`;
  return `there are ${objections.length} reasons. ${reasons}${remedy}`;
}
