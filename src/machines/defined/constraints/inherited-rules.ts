// Combines the rules from `partsOf` with those of the next definition. The type of the parts hides
// their rules, so a definition cannot spread them, and the compiler cannot check them.
import { SCHEMA } from '../../../host/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';

/** The key under which the parts repeat their state and rules, in every copy of this library. */
export const INHERITED: unique symbol = Symbol.for('coxswain.inherited');

export interface GivenRules {
  readonly state: () => unknown;
  readonly constraints?: unknown;
  readonly invariants?: object | undefined;
  readonly [INHERITED]?: GivenRules;
}

/** False for the constraints of a state that is a table. */
export function isByField(constraints: unknown): constraints is Record<string, unknown> {
  return isPlainObject(constraints) && !SCHEMA.accepts(constraints);
}

/** Throws ERR_INVALID_OPTION for an inherited invariant that would no longer see its rows. */
export function withInheritedRules(own: GivenRules): GivenRules {
  const earlier = own[INHERITED];
  if (earlier === undefined) return own;
  const [before, state] = [earlier.state(), own.state()];
  const fields = isPlainObject(before) ? Object.keys(before) : [];
  const removed = fields.filter((field) => !Object.hasOwn(Object(state), field));
  const invariants = own.invariants && { ...earlier.invariants, ...own.invariants };
  for (const [name, rule] of Object.entries(earlier.invariants ?? {})) {
    if (removed.length === 0 || Reflect.get(invariants ?? {}, name) !== rule) continue;
    const field = fieldsReadBy(rule, state).find((each) => removed.includes(each));
    if (field === undefined) continue;
    throw invalidArgument(
      `defineMachine: invariants.${name} reads ${field}, which the state no longer has. That ` +
        'invariant comes from partsOf. Replace it by an invariant with the same name',
    );
  }
  if (!isByField(own.constraints) || !isByField(earlier.constraints)) return { ...own, invariants };
  // Unless the definition restates its constraints, one for a renamed field must still be refused.
  if (own.constraints === earlier.constraints) return { ...own, invariants };
  const kept = Object.entries(earlier.constraints).filter(([field]) => !removed.includes(field));
  return { ...own, constraints: { ...Object.fromEntries(kept), ...own.constraints }, invariants };
}

/** Runs an invariant for a step without changes. */
function fieldsReadBy(
  invariant: (changes: object, context: object) => unknown,
  state: unknown,
): readonly string[] {
  const read: string[] = [];
  const get = (_: object, field: string | symbol) => {
    read.push(String(field));
    return [];
  };
  try {
    invariant(new Proxy({}, { get }), { state, kind: 'command', name: '' });
  } catch {
    // An invariant may rely on at least one changed row.
  }
  return read;
}
