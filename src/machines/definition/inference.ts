// How `defineMachine` infers the types of inputs from schemas, of `context.after` from timers, and
// of `context.enqueue` from the outbox.
//
// The problem: TypeScript gives the functions of an object their parameters from top to bottom, and
// then settles each type argument that those mention. Commands above `timers` would settle the
// timers as unknown.
//
// The rules, which test/types/defined.test-d.ts holds:
// - `after` and `enqueue` have the types of type parameters, whose constraints are resolved only
//   when they are used.
// - A function with a rest parameter of a generic type settles nothing. `None` is that type.
// - Names are inferred from keys, and schemas from `input`, before any function is looked at.
// - Until `C`, `Q`, `T` and `O` are known, `Once` hides them. TypeScript 5.2 finds no types for
//   parameters in an intersection with a mapped type.
//
// One gap remains: a function whose result comes from `after` or `enqueue` is checked at once.
// There the name of a timer or a message is checked, but not always its input.
import type { StandardSchema } from '../../host/index.ts';
import type { Constraints, Invariants, RowDefaults } from './constraints/constraint-types.ts';
import type {
  ArgumentOf,
  CommandHandler,
  GivenContext,
  MachineDefinition,
  MessageHandler,
  Migrated,
  PreviousMachine,
  QueryContext,
  RunOf,
  SetTimer,
  Synchronous,
  Versioned,
} from './definition.ts';
import type { Enqueue } from './outbox-types.ts';
import type { InputCheck, SchemaCheck } from './type-checks.ts';

/**
 * A {@link MachineDefinition} in the form from which all types are inferred.
 *
 * @category Defined machines
 */
export interface InferredDefinition<
  S,
  C,
  Q,
  T,
  CNames extends string,
  QNames extends string,
  TNames extends string,
  CSchemas,
  QSchemas,
  None extends [],
  Old = never,
  O = unknown,
  ONames extends string = never,
> extends Pick<
    MachineDefinition<S, C, Q>,
    'idempotencyTtlMs' | 'strict' | 'transactional' | 'version'
  > {
  readonly previous?: PreviousMachine<Old> | undefined;
  /** TypeScript 5 learns nothing from a method here, and then tries the other signature. */
  readonly state: (() => S) & (object extends S ? never : unknown);
  readonly constraints?: Constraints<NotInferred<S>> | undefined;
  readonly defaults?: RowDefaults<NotInferred<S>> | undefined;
  readonly invariants?: Invariants<NotInferred<S>> | undefined;
  readonly timers?:
    | (Once<T, T & Synchronous<NotInferred<T>>> &
        Record<TNames, CommandRun<S, never, TNames, T, ONames, O, None>>)
    | undefined;
  readonly outbox?:
    | (Once<O, O> &
        Record<ONames, MessageHandler<CommandRun<S, never, TNames, T, ONames, O, None>>>)
    | undefined;
  readonly commands: Once<
    C,
    InputCheck<NotInferred<C>> & SchemaCheck<NotInferred<C>> & Synchronous<NotInferred<C>>
  > & {
    readonly [N in CNames]: CommandHandler<
      CommandRun<S, OutputOf<CSchemas, N>, TNames, T, ONames, O, None>
    >;
  } & Once<C, C & WithSchemas<CSchemas>>;
  readonly queries?:
    | (Once<
        Q,
        InputCheck<NotInferred<Q>> & SchemaCheck<NotInferred<Q>> & Synchronous<NotInferred<Q>>
      > & {
        readonly [N in QNames]: Versioned<QueryRun<S, OutputOf<QSchemas, N>, None>>;
      } & Once<Q, Q & WithSchemas<QSchemas>>)
    | undefined;
  readonly migrate?:
    | CommandRun<
        Before<NotInferred<Old>, NoInfer<S>>,
        number,
        TNames,
        T,
        ONames,
        O,
        None,
        After<Old, S>
      >
    | undefined;
}

/** The state that `migrate` is given. */
type Before<Old, S> = [Old] extends [never] ? S : Old;

/** `migrate` may return nothing only if the state has the new shape already. */
type After<Old, S> = [NotInferred<Old>] extends [NoInfer<S>] ? Migrated<S> : NoInfer<S>;

/**
 * A command or a query as its callers see it: only its input and its result.
 *
 * @category Inferred types
 */
export type Signature<H> =
  RunOf<H> extends (...args: never) => infer R
    ? (state: never, ...input: ArgumentOf<H>) => R
    : never;

type CommandRun<
  S,
  In,
  TNames extends string,
  T,
  ONames extends string,
  O,
  None extends [],
  R = unknown,
> = <
  A extends SetTimer<TNames, T>,
  E extends Enqueue<ONames, O>,
  D extends SetTimer<TNames, T, Date | number>,
>(
  state: S,
  input: In,
  context: GivenContext<A, E, D>,
  ...none: None
) => R;

type QueryRun<S, In, None extends []> = (
  state: S,
  input: In,
  context: QueryContext,
  ...none: None
) => unknown;

type Once<X, Then> = unknown extends X ? unknown : Then;

/** Like `NoInfer`, which TypeScript 5.2 lacks. */
type NotInferred<X> = [X][X extends unknown ? 0 : never];

type WithSchemas<Schemas> = {
  readonly [N in keyof Schemas]: { readonly input?: Schemas[N] } | object;
};

type OutputOf<Schemas, N> = N extends keyof Schemas
  ? Schemas[N] extends StandardSchema<unknown, infer Out>
    ? Out
    : never
  : never;
