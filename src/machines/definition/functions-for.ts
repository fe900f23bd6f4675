// Gives types to the functions of a machine that are written apart from its `defineMachine`.
import type { StandardSchema } from '../../host/index.ts';
import type { GivenContext, QueryContext, SetTimer } from './definition.ts';
import type { Enqueue, OutboxMessage } from './outbox-types.ts';

/**
 * The context of a machine whose `Timers` and `Messages` have these inputs, by name.
 *
 * @category Defined machines
 */
export type ContextWith<Timers, Messages> = GivenContext<
  SetTimerWith<Timers, number>,
  Enqueue<keyof Messages & string, { [N in keyof Messages]: OutboxMessage<Messages[N]> }>,
  SetTimerWith<Timers, Date | number>
>;

type SetTimerWith<Timers, When> = SetTimer<
  keyof Timers & string,
  { [N in keyof Timers]: (state: never, input: Timers[N]) => void },
  When
>;

/**
 * Types a function with the state `S`, alone or behind the schema of its input.
 *
 * @category Inferred types
 */
export interface FunctionBuilder<S, Context> {
  <F extends (state: S, input: never, context: Context) => unknown>(run: F): F;
  <In, Out, R>(
    input: StandardSchema<In, Out>,
    run: (state: S, input: Out, context: Context) => R,
  ): {
    readonly input: StandardSchema<In, Out>;
    readonly run: (state: S, input: Out, context: Context) => R;
  };
}

/**
 * What {@link functionsFor} returns.
 *
 * @category Inferred types
 */
export interface FunctionBuilders<S, Timers, Messages> {
  readonly command: FunctionBuilder<S, ContextWith<Timers, Messages>>;
  readonly query: FunctionBuilder<S, QueryContext>;
  /** Takes the functions of all timers, so that none is missing or misspelt. */
  readonly timers: (all: TimersWith<S, Timers, Messages>) => TimersWith<S, Timers, Messages>;
  /** The same for all messages. The type of a result comes from the parameter of `done`. */
  readonly outbox: <Results extends Record<keyof Messages, unknown>>(
    all: OutboxWith<S, Timers, Messages, Results>,
  ) => OutboxWith<S, Timers, Messages, Results>;
}

type OutboxWith<S, Timers, Messages, Results> = {
  readonly [N in keyof Results]: OutboxMessage<
    Messages[N & keyof Messages],
    Results[N],
    S,
    ContextWith<Timers, Messages>
  >;
};

type TimersWith<S, Timers, Messages> = {
  readonly [N in keyof Timers]: (
    state: S,
    input: Timers[N],
    context: ContextWith<Timers, Messages>,
  ) => unknown;
};

/**
 * Lets you split a machine over files. `S` is its state. `Timers` and `Messages` have the type of
 * each input by name, so a misspelt name in `context.after` or `context.enqueue` does not compile.
 *
 * ```ts
 * import { defineMachine, functionsFor } from 'coxswain';
 *
 * const state = () => ({ held: new Set<string>() });
 * const { command, timers } = functionsFor<ReturnType<typeof state>, { release: string }>();
 *
 * const hold = command(({ held }, seat: string, { after }) => {
 *   held.add(seat);
 *   after(60_000, 'release', seat);
 * });
 * const seatTimers = timers({ release: ({ held }, seat) => held.delete(seat) });
 *
 * const Seats = defineMachine({ state, commands: { hold }, timers: seatTimers });
 * console.log(Seats.version); // 1
 * ```
 *
 * @category Defined machines
 */
export function functionsFor<
  S,
  Timers = Record<never, never>,
  Messages = Record<never, never>,
>(): FunctionBuilders<S, Timers, Messages> {
  // `defineMachine` checks the results, and can name the function that is wrong.
  const build = (first: unknown, run?: unknown) =>
    run === undefined ? first : { input: first, run };
  const builders = { command: build, query: build, timers: build, outbox: build };
  return builders as FunctionBuilders<S, Timers, Messages>;
}
