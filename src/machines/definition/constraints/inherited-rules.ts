// Combines the rules from `partsOf` with those of the next definition. The type of the parts hides
// their rules, so a definition cannot spread them, and the compiler cannot check them.
import { SCHEMA } from '../../../host/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { RuleContext } from './constraint-types.ts';

/** The key under which the parts repeat their state and rules, in every copy of this library. */
export const INHERITED: unique symbol = Symbol.for('coxswain.inherited');

type Invariant = (changes: object, context: RuleContext<unknown>) => unknown;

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
  const wasTable = !isPlainObject(before) && isPlainObject(state);
  const invariants = own.invariants && { ...earlier.invariants, ...own.invariants };
  for (const [name, rule] of Object.entries(earlier.invariants ?? {})) {
    if (removed.length === 0 && !wasTable) break;
    if (invariants === undefined || Reflect.get(invariants, name) !== rule) continue;
    const read = fieldsReadBy(rule, state);
    const field = read.find((each) => wasTable || removed.includes(each));
    if (field !== undefined) throw staleInvariant(name, wasTable ? 'a single table' : field);
    Reflect.set(invariants, name, withoutFields(rule, name, removed));
  }
  if (!isByField(own.constraints) || !isByField(earlier.constraints)) return { ...own, invariants };
  // Unless the definition restates its constraints, one for a renamed field must still be refused.
  if (own.constraints === earlier.constraints) return { ...own, invariants };
  const kept = Object.entries(earlier.constraints).filter(([field]) => !removed.includes(field));
  return { ...own, constraints: { ...Object.fromEntries(kept), ...own.constraints }, invariants };
}

function staleInvariant(name: string, subject: string): Error {
  return invalidArgument(
    `defineMachine: invariants.${name} reads ${subject}, which the state no longer has. That ` +
      'invariant comes from partsOf. Replace it by an invariant with the same name',
  );
}

/** An invariant may read a field only in some steps, and an empty list would let those pass. */
function withoutFields(invariant: Invariant, name: string, removed: readonly string[]): Invariant {
  return (changes, context) => {
    const get = (_: object, field: string) => {
      const isGone = removed.includes(field) && !Object.hasOwn(Object(context.state), field);
      if (isGone) throw staleInvariant(name, field);
      return Reflect.get(changes, field);
    };
    return invariant(new Proxy(changes, { get }), context);
  };
}

/** Runs an invariant for a step without changes. Reads of the state count only if it then fails. */
function fieldsReadBy(invariant: Invariant, state: unknown): readonly string[] {
  const inChanges: string[] = [];
  const inState: string[] = [];
  const changes = noting(inChanges, {}, () => []);
  const shown = isPlainObject(state) ? noting(inState, state, Reflect.get) : state;
  try {
    if (invariant(changes, { state: shown, kind: 'command', name: '' }) === true) return inChanges;
  } catch {
    // An invariant may rely on at least one changed row.
  }
  return [...inChanges, ...inState];
}

function noting(
  fields: string[],
  target: object,
  read: (target: object, field: string | symbol) => unknown,
): object {
  const get = (_: object, field: string | symbol) => {
    fields.push(String(field));
    return read(target, field);
  };
  return new Proxy(target, { get });
}
