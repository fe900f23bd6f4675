// Lets a machine from a second copy of 0.4.0 follow the active version of the keys.
//
// The problem: 0.4.0 keeps the scope of a step in a variable that no other copy can set. Without a
// scope, it mixes old and new rules, so upgrading only the member would change confirmed results.
//
// The rule: each step runs inside one of the two scopes that 0.4.0 opens by itself. Its `commit`
// opens a scope with the rules of version 12, and its `tick` one with the first rules. Both methods
// then call themselves again, so on a spare instance the step can replace that second call. This
// relies on the internals of 0.4.0, which never change again.
import { type AnyDefinedMachine, DEFINITION, indexScope } from '../../../machines/defined/index.ts';
import type { Instance } from '../state/capture-state.ts';

type ScopeOpener = (step: () => unknown, hasRulesOf12: boolean) => unknown;

const STEPS = ['apply', 'tick', 'tryMigration'] as const;
const SPARE = { state: () => ({}), version: 1, previous: undefined, transactional: true };

/** Returns a replacement for `machine.create`, which the application must not have wrapped. */
export function bridgeScopes(machine: AnyDefinedMachine): () => Instance {
  const openScope = scopeOpenerOf(machine);
  let isInside = false;
  const take = (step: () => unknown) => {
    const scope = indexScope();
    if (scope === undefined || isInside) return step();
    isInside = true;
    try {
      return openScope(step, scope.supports('revisedOutbox'));
    } finally {
      isInside = false;
    }
  };
  return () => {
    const instance = machine.create() as Instance;
    for (const name of STEPS) {
      const method = instance[name] as (...args: unknown[]) => unknown;
      Reflect.set(instance, name, (...args: unknown[]) => take(() => method.apply(instance, args)));
    }
    return instance;
  };
}

function scopeOpenerOf(machine: AnyDefinedMachine): ScopeOpener {
  const spare = Object.assign(createSpare(machine), { nextDeadlineMs: () => 0 });
  const transactional = Object.getPrototypeOf(spare);
  const plain = Object.getPrototypeOf(transactional);
  return (step, hasRulesOf12) => {
    Object.assign(spare, { commit: step, tick: step });
    return hasRulesOf12 ? transactional.commit.call(spare) : plain.tick.call(spare, { timeMs: 0 });
  };
}

/** Only `create` leads to that copy's `TransactionalMachine`, so the definition changes briefly. */
function createSpare(machine: AnyDefinedMachine): object {
  const definition = Reflect.get(machine, DEFINITION);
  const original = { ...definition };
  Object.assign(definition, SPARE);
  try {
    return machine.create();
  } finally {
    Object.assign(definition, original);
  }
}
