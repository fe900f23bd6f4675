// Only `partsOf` carries rules into the next version, so a definition can lose them by accident.
import { isPlainObject } from '../../../lib/check-arguments.ts';
import type { CheckedDefinition } from '../check-definition.ts';

/** Describes the rules that only `previous` has. The constraint of a removed field may go. */
export function findDroppedRules(definition: CheckedDefinition): string | undefined {
  const { previous, rules, state, version } = definition;
  if (typeof previous !== 'object' || previous.rules === undefined) return undefined;
  const { constraints, invariants } = previous.rules;
  const isDropped = (field: string | null) => {
    if (rules?.constraints.has(field)) return false;
    const first = state();
    // If a table has become a field, or the reverse, any constraint may be its successor.
    if (field === null || !isPlainObject(first)) return !rules?.constraints.size;
    return Object.hasOwn(first, field);
  };
  const fields = [...constraints.keys()].filter(isDropped);
  const names = [...invariants.keys()].filter((name) => !rules?.invariants.has(name));
  const paths = [
    ...fields.map((field) => (field === null ? 'constraints' : `constraints.${field}`)),
    ...names.map((name) => `invariants.${name}`),
  ];
  if (paths.length === 0) return undefined;
  return (
    `defineMachine: version ${version} lacks ${paths.join(', ')}, which previous has. Spread ` +
    'partsOf(previous), or write the rules again. To drop a rule, replace it by () => true'
  );
}
