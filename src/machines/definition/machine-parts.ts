// The functions of a defined machine in the form in which a later definition reuses them.
//
// They are not members of `DefinedMachine`, because hosts write their own objects of that type. A
// command or a query is always a function here, so that a new one can call it. Its settings travel
// with it under a symbol, where `checkDefinition` finds them.
import { invalidOption, type StandardSchema } from '../../host/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import {
  type CheckedDefinition,
  checkRelease,
  DEFINITION,
  type NamedFunction,
  REUSED,
} from './check-definition.ts';
import { INHERITED } from './constraints/inherited-rules.ts';
import type { DefinedMachine, GivenContext, RunOf } from './definition.ts';

/**
 * What {@link partsOf} returns.
 *
 * @category Inferred types
 */
export interface MachineParts<S, C, Q, T, O> {
  readonly state: () => S;
  readonly commands: C;
  readonly queries: Q;
  readonly timers: T;
  readonly outbox: O;
}

/**
 * The command, query or timer `H` of a machine with the state `S`, as {@link partsOf} returns it.
 *
 * @category Inferred types
 */
export type ReusedFunction<S, H, Context = GivenContext> = (RunOf<H> extends (
  state: never,
  ...rest: infer Rest
) => infer R
  ? (state: S, ...rest: Rest extends [unknown?] ? Rest : [input: Rest[0], context: Context]) => R
  : never) &
  (H extends { readonly input: StandardSchema<infer In, infer Out> }
    ? { readonly input: StandardSchema<In, Out> }
    : unknown);

/**
 * The message `M` of a machine with the state `S`, as {@link partsOf} returns it.
 *
 * @category Inferred types
 */
export type ReusedMessage<S, M> = {
  readonly [F in keyof M]: F extends 'done' | 'failed'
    ? ReusedFunction<S, NonNullable<M[F]>>
    : M[F];
};

/**
 * Returns the `state`, `commands`, `queries`, `timers` and `outbox` of a machine with their types,
 * so that the next definition states only what changes. A function is accepted there if the new
 * state is assignable to the old one. That allows more fields, also in a row, so replace each
 * command that creates such a row.
 *
 * The result also carries `idempotencyTtlMs`, `constraints` and `invariants`, although its type
 * leaves them out. The next definition's own rules replace only those with the same field or name.
 *
 * A command or a query keeps its `input`, `whenFull` and `since`, unless it becomes the `run` of
 * new settings. Calling it directly skips the schema. Throws ERR_INVALID_OPTION for a machine that
 * is not from `defineMachine`.
 *
 * ```ts
 * import { defineMachine, partsOf } from 'coxswain';
 *
 * const TicketsV1 = defineMachine({
 *   state: () => ({ last: 0 }),
 *   commands: { take: (tickets) => ++tickets.last },
 *   queries: { last: (tickets) => tickets.last },
 * });
 *
 * const earlier = partsOf(TicketsV1);
 * const TicketsV2 = defineMachine({
 *   ...earlier,
 *   previous: TicketsV1,
 *   state: () => ({ last: 0, served: 0 }),
 *   migrate: ({ last }) => ({ last, served: 0 }),
 *   commands: { ...earlier.commands, serve: (tickets) => ++tickets.served },
 * });
 * console.log(TicketsV2.version); // 2
 * ```
 *
 * @category Defined machines
 */
export function partsOf<C, Q, S, O, Parts>(machine: DefinedMachine<C, Q, S, O, Parts>): Parts {
  if (!(isObject(machine) && DEFINITION in machine)) {
    throw invalidOption('partsOf: machine', machine, 'the result of defineMachine');
  }
  checkRelease('partsOf: machine', machine);
  const definition = machine[DEFINITION] as CheckedDefinition;
  const { commands, idempotencyTtlMs, outbox, queries, rules, state, timers } = definition;
  return {
    // The type leaves these out, so that a later state with other rows still compiles.
    ...(rules && { ...rules.given, [INHERITED]: { ...rules.given, state } }),
    idempotencyTtlMs,
    state,
    commands: byName(commands, reusable),
    queries: byName(queries, reusable),
    timers: byName(timers, ({ run }) => run),
    outbox: byName(outbox, ({ given }) => ({ ...given })),
  } as Parts;
}

function reusable(handler: NamedFunction): NamedFunction['run'] {
  const { input, run } = handler;
  const copy: typeof run = (state, given, context) => run(state, given, context);
  return Object.assign(copy, { [REUSED]: handler }, input && { input });
}

function byName<T>(named: ReadonlyMap<string, T>, convert: (value: T) => unknown): object {
  return Object.fromEntries([...named].map(([name, value]) => [name, convert(value)]));
}
