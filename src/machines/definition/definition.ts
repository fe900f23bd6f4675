// The types of `defineMachine`: what the host writes, and the calls that are inferred from it.
import type {
  ApplyContext,
  Proposer,
  ReadOptions,
  StateMachine,
  WaitOptions,
} from '../../contracts/index.ts';
import type { StandardSchema } from '../../host/index.ts';
import type { MachineCall, MachineReply } from '../envelopes/envelopes.ts';
import type { Constraints, Invariants, RowDefaults } from './constraints/constraint-types.ts';
import type { Enqueue, RetryPolicy } from './outbox-types.ts';

/**
 * A command or a query, alone or with settings. Calls are refused until version `since` of the
 * machine is active. The schema `input` checks each call in its caller; `run` gets its output.
 *
 * @category Defined machines
 */
export type Versioned<F> =
  | F
  | { readonly since: number; readonly input?: StandardSchema; readonly run: F }
  | { readonly since?: number; readonly input: StandardSchema; readonly run: F }
  // TypeScript first picks a signature by subtypes, where an object that is declared elsewhere must
  // have every optional property. Without these forms, such a command gets the second signature.
  | { readonly input: StandardSchema; readonly run: F }
  | { readonly since: number; readonly run: F };

/**
 * The commands of a defined machine, by name. Each changes the state `S` in place.
 *
 * @category Defined machines
 */
export type CommandHandlers<S> = Readonly<Record<string, CommandHandler<MachineFunction<S>>>>;

/**
 * The timers of a defined machine, by name. Each changes the state `S` in place, as a command does.
 *
 * @category Defined machines
 */
export type TimerHandlers<S> = Readonly<Record<string, MachineFunction<S>>>;

/**
 * The messages of a defined machine, by name. Each is an {@link OutboxMessage} for the state `S`.
 *
 * @category Defined machines
 */
export type MessageHandlers<S> = Readonly<Record<string, MessageHandler<MachineFunction<S>>>>;

/**
 * A command, a timer or a migration. The function itself gets a {@link GivenContext}. A test that
 * calls it may pass a {@link CommandContext}, which needs neither `wallMs` nor `enqueue`.
 *
 * @category Inferred types
 */
export type MachineFunction<S, In = never, R = unknown> = <Side extends string = 'caller'>(
  state: S,
  input: In,
  context: ContextBySide[Side],
) => R;

/**
 * The context of a {@link MachineFunction}. Inside the function, `Side` stands for any string. A
 * call has nothing to infer `Side` from, and so takes the default `'caller'`.
 *
 * @category Inferred types
 */
export type ContextBySide = Record<string, GivenContext> & {
  readonly caller: CommandContext | GivenContext;
};

/**
 * An entry of `outbox`, whose `done` and `failed` have the type `F`.
 *
 * @category Inferred types
 */
export interface MessageHandler<F> extends RetryPolicy {
  readonly done?: F | undefined;
  readonly failed?: F | undefined;
}

/**
 * What a command, a timer or a migration may depend on, and how it sets timers. `A` is the type
 * of `after`, which `defineMachine` infers from `timers`.
 *
 * @category Defined machines
 */
export interface CommandContext<A = SetTimer> extends ApplyContext {
  /**
   * `after(delayMs, name, input)` runs the function `name` of `timers` once, with a copy of
   * `input`, when `delayMs` of log time have passed. It returns the timer's id, a number from 1.
   *
   * Throws ERR_INVALID_OPTION for an unknown name and for a negative or endless delay, and
   * ERR_COMMAND_ENCODING for an input that cannot be saved.
   */
  readonly after: A;
  /** Cancels a timer. Returns false if it has fired or was cancelled, and for undefined. */
  readonly cancel: (timer: number | undefined) => boolean;
}

/**
 * The context that a machine gives to its functions, which always has `wallMs`, `at` and `enqueue`.
 * Use it for a function that is declared apart from `defineMachine`, and needs one of them. A
 * `CommandContext` asks for none, so that a test can leave them out.
 *
 * @category Defined machines
 */
export interface GivenContext<
  A = SetTimer,
  E = Enqueue,
  D = SetTimer<string, unknown, Date | number>,
> extends CommandContext<A> {
  readonly wallMs: number;
  /**
   * `at(date, name, input)` is like `after`, but takes a `Date` or ms since 1970. The timer never
   * fires before `wallMs` has reached that date, even if a clock is set. A past date is due now.
   */
  readonly at: D;
  /**
   * Cancels a timer, or a message that waits for an attempt or is dead. Returns false if there is
   * none, or if the message's handler is running. An earlier attempt may still have had its effect.
   */
  readonly cancel: (id: number | string | undefined) => boolean;
  /**
   * `enqueue(name, input, { key, id })` adds a message with a copy of `input` to the outbox, where
   * `cluster.consume` finds it. It returns the message's id, by default one that no other message
   * ever has.
   *
   * Throws ERR_INVALID_OPTION for a name that `outbox` lacks or an id that another message has,
   * ERR_COMMAND_ENCODING for an input that cannot be saved, and ERR_COMMAND_TOO_LARGE for one that
   * takes more than 2 MiB.
   *
   * A `key` has up to 4,096 characters, and an `id` up to 255 visible ASCII characters. While a
   * message with that `id` is in the outbox, an equal message is not added again.
   */
  readonly enqueue: E;
}

/**
 * The type of `context.after` and `context.at`, for the timers `T` with the names `N`.
 *
 * @category Defined machines
 */
export type SetTimer<N extends string = string, T = unknown, When = number> = <
  K extends N | ([N] extends [never] ? 'declare this timer in the timers of the machine' : never),
>(
  when: When,
  name: K,
  ...input: K extends keyof T ? InputOf<T[K]> : [input?: unknown]
) => number;

/**
 * A command. With `whenFull`, it is accepted even when the state has reached its quota, so mark
 * those that make room.
 *
 * @category Defined machines
 */
export type CommandHandler<F> =
  | Versioned<F>
  | { readonly whenFull: boolean; readonly run: F }
  | {
      readonly since?: number;
      readonly input?: StandardSchema;
      readonly whenFull: boolean;
      readonly run: F;
    };

/**
 * The queries of a defined machine, by name. They must not change the state `S`.
 *
 * @category Defined machines
 */
export type QueryHandlers<S> = Readonly<
  Record<string, Versioned<(state: S, input: never, context: QueryContext) => unknown>>
>;

/**
 * What a query knows besides the state and its input.
 *
 * @category Defined machines
 */
export interface QueryContext {
  /** The version to which the state has been migrated. */
  readonly machineVersion: number;
}

/**
 * What runs the versions before a definition. `Old` is the state of the one right before it.
 *
 * - A machine from `defineMachine`: members run it while its version is active.
 * - A number: the definition of that version is deleted.
 *
 * @category Defined machines
 */
export type PreviousMachine<Old = unknown> =
  { readonly version: number; readonly create: () => { readonly state: Old } } | number;

/**
 * What `defineMachine` takes.
 *
 * @category Defined machines
 */
export interface MachineDefinition<S, C, Q> {
  /**
   * Creates the initial state: a new object, array, map or set at each call. To change the shape of
   * the state, write a new definition that has this one as `previous`.
   */
  readonly state: () => S;
  /** Has no effect, because every machine is transactional. */
  readonly transactional?: true | undefined;
  /** Has no effect, because every machine is strict. */
  readonly strict?: true | undefined;
  /**
   * What each row of a field must satisfy: a Standard Schema, a function that returns true, or a
   * list of those. The leader checks each changed row, and refuses the whole step with
   * ERR_CONDITION. A schema only checks, and changes no row.
   */
  readonly constraints?: Constraints<NoInfer<S>> | undefined;
  /**
   * The values of fields that stored rows lack, for each `Map` or `LargeMap`. Functions see them at
   * once, and the leader stores them in the background. It needs no version.
   *
   * A default is a constant for a top-level field of a row. A field that holds `null` or
   * `undefined` keeps that value. Scans and exports show the field only once it is stored. A new
   * version waits for that, and so do some writes under a unique index on the field.
   */
  readonly defaults?: RowDefaults<NoInfer<S>> | undefined;
  /** Like `constraints`, but each function gets all the rows that a step has changed. */
  readonly invariants?: Invariants<NoInfer<S>> | undefined;
  /**
   * The functions that change the state. They must be synchronous. Each may run more than once, so
   * it must have no side effects.
   */
  readonly commands: C & Synchronous<C>;
  /** The functions that read the state. They must be synchronous. */
  readonly queries?: (Q & Synchronous<Q>) | undefined;
  /**
   * The functions that `context.after` and `context.at` run. Each timer fires once, in the order of
   * due times and then of creation. A timer that throws is logged, and becomes a dead letter, which
   * you can retry.
   */
  readonly timers?: TimerHandlers<NoInfer<S>> | undefined;
  /** The messages that `context.enqueue` takes, with their retries and what follows their end. */
  readonly outbox?: MessageHandlers<NoInfer<S>> | undefined;
  /**
   * How long the result of a call with an `idempotencyKey` is kept, in ms. A change applies to
   * later calls, and needs no version. Default: that of `previous`, or a day.
   *
   * A record takes about 250 bytes and its result. A full machine drops no record early.
   */
  readonly idempotencyTtlMs?: number | undefined;
  /** The newest version that this code supports. Default: the one after `previous`, or 1. */
  readonly version?: number | undefined;
  /** The definition before this one. Every version but the first needs it. */
  readonly previous?: PreviousMachine | undefined;
  /**
   * Brings the state from version `from` to the next one, at the same entry on all members. It
   * changes the state in place or returns a new one. `openCluster` first tries it on a copy, and
   * keeps the earlier version active if it throws there.
   *
   * A table of 256 rows or more is first passed as a placeholder. If the function needs its rows,
   * the function runs again with a copy. A changed constraint also causes a copy of its table. A
   * function that reads eight or more large tables gets a copy of the whole state.
   */
  readonly migrate?: MachineFunction<NoInfer<S>, number, Migrated<S>> | undefined;
}

/**
 * The state machine of one member, as `create` returns it.
 *
 * @category Defined machines
 */
export interface MachineInstance<S>
  extends StateMachine<MachineCall, MachineReply, MachineCall, MachineReply> {
  readonly version: number;
  /** The state itself, for the invariants of tests. Only commands may change it. */
  readonly state: S;
  query(query: MachineCall): MachineReply;
}

/**
 * A state machine that was defined by plain functions. `C` are its commands, `Q` its queries,
 * `S` is its state, `O` are the types of its messages, and `Parts` is what `partsOf` returns.
 *
 * @category Defined machines
 */
export interface DefinedMachine<C, Q, S = unknown, O = unknown, Parts = unknown> {
  /** Only for types: it has no value. */
  readonly '~messages'?: O;
  /** Only for types. With `object`, machines that differ in their parts are still assignable. */
  readonly '~parts'?: { readonly of: Parts } | object;
  /** The newest version that this code supports. */
  readonly version: number;
  /** Creates the state machine for one member. It needs no `codec`. */
  readonly create: () => MachineInstance<S>;
  /** Returns a command or a query as plain data, for `stateMachineSuite` and `simulate`. */
  call<N extends keyof (C & Q) & string>(name: N, ...input: ArgumentOf<(C & Q)[N]>): MachineCall;
  /** Returns the commands and queries as methods that call through a node or another proposer. */
  on(
    proposer: Proposer<MachineCall, MachineReply, MachineCall, MachineReply>,
  ): CommandCalls<C> & QueryCalls<Q>;
  /** Returns the commands as methods that call through a session, which applies each one once. */
  on(session: Pick<Proposer<MachineCall, MachineReply>, 'propose'>): CommandCalls<C>;
}

/**
 * Any machine from `defineMachine`.
 *
 * @category Defined machines
 */
export type AnyDefinedMachine = Omit<DefinedMachine<unknown, unknown>, 'call'>;

/**
 * The commands and queries of a defined machine as `on` returns them: `CallsOf<typeof Bank>`.
 *
 * @category Defined machines
 */
export type CallsOf<M> =
  M extends DefinedMachine<infer C, infer Q> ? CommandCalls<C> & QueryCalls<Q> : never;

/**
 * The options for a call of a command.
 *
 * @category Defined machines
 */
export interface CommandOptions extends WaitOptions {
  /**
   * Up to 255 bytes that name this request. Once a call with this key has succeeded, a repeat from
   * any process gets that result, and runs nothing. Another command or input with the same key is
   * refused with ERR_INVALID_INPUT.
   */
  readonly idempotencyKey?: string;
}

/**
 * A method for each command. It takes the command's input and resolves to its result.
 *
 * @category Defined machines
 */
export type CommandCalls<C> = { readonly [N in keyof C]: CallOf<C[N], CommandOptions> };

/**
 * A method for each query. It takes the query's input and resolves to its answer.
 *
 * Its `watch(input, options)` yields the result now, and again whenever it differs. The first one
 * is linearizable, and `timeoutMs` limits only the wait for that. A slow reader gets the latest
 * result. The watch outlasts elections and outages, and ends with `signal`, `break` or the cluster.
 * If the query throws, the watch fails with that error.
 *
 * Results are compared by their encoding. Under steady changes, a member evaluates at most every 5
 * ms, and spends about a fifth of its time on a machine's live queries. A worker may have 10,000
 * different watches, and a further one fails with ERR_QUEUE_FULL.
 *
 * @category Defined machines
 */
export type QueryCalls<Q> = {
  readonly [N in keyof Q]: CallOf<Q[N], ReadOptions> & { readonly watch: WatchOf<Q[N]> };
};

/**
 * What `migrate` returns: a new state, or nothing if it has changed the state in place.
 *
 * @category Inferred types
 */
// biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` must fit
export type Migrated<S> = NoInfer<S> | void;

/**
 * The function of a command or a query, which may stand alone or beside settings.
 *
 * @category Inferred types
 */
export type RunOf<H> = H extends { readonly run: infer F } ? F : H;

type InputOf<F> = F extends (state: never, ...rest: infer P) => unknown
  ? P extends []
    ? [input?: undefined]
    : [P[0]] extends [never]
      ? [input?: undefined]
      : undefined extends P[0]
        ? [input?: P[0]]
        : [input: P[0]]
  : never;

/**
 * The input of a call, as a list of arguments. With a schema, it is what the schema accepts.
 *
 * @category Inferred types
 */
export type ArgumentOf<H> = H extends { readonly input: StandardSchema<infer In, unknown> }
  ? InputOf<(state: never, input: In) => unknown>
  : InputOf<RunOf<H>>;

type CallOf<H, O> =
  RunOf<H> extends (...args: never) => infer R
    ? (...args: [...ArgumentOf<H>, options?: O]) => Promise<R>
    : never;

type WatchOf<H> =
  RunOf<H> extends (...args: never) => infer R
    ? (...args: [...ArgumentOf<H>, options?: WaitOptions]) => AsyncGenerator<R, void, undefined>
    : never;

/**
 * Refuses each function in `H` that returns a promise.
 *
 * @category Inferred types
 */
export type Synchronous<H> = {
  readonly [N in keyof H]: RunOf<H[N]> extends (...args: never) => infer R
    ? 0 extends 1 & R
      ? unknown
      : [Extract<R, PromiseLike<unknown>>] extends [never]
        ? unknown
        : 'commands and queries must not be async'
    : unknown;
};
