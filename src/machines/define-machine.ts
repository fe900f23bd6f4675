// Creates a state machine and its typed calls from plain functions.

import { HostMistakes, invalidOption, silentLogger } from '../host/index.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { commandReader } from '../released/index.ts';
import {
  type CommandHandlers,
  callOf,
  checkAtOnce,
  checkDefinition,
  createBinder,
  createStandIn,
  DEFINITION,
  type DefinedMachine,
  findDroppedRules,
  findUnrepeatable,
  type IfWrong,
  type InferredDefinition,
  type MachineDefinition,
  type MachineParts,
  type MessageHandlers,
  type MessageTypes,
  type MigrationCheck,
  provideStandIns,
  QUERY,
  type QueryContext,
  type QueryHandlers,
  type ReusedFunction,
  type ReusedMessage,
  type SchemaCheck,
  type Signature,
  type StateDiffersFromPrevious,
  type StateFitsPrevious,
  type TimerHandlers,
  TransactionalMachine,
} from './index.ts';

/**
 * Keeps TypeScript from inferring `X` from the expected type of a result, which would settle the
 * functions of a definition too early. Unlike `NoInfer`, this works in TypeScript 5.2. It has no
 * effect around an interface, so each type argument needs its own.
 */
type FromArgument<X> = [X][X extends unknown ? 0 : never];

/** Infers `X` from the expected type of a result, and adds nothing to that result. */
type FromExpected<X> = [X] extends [unknown] ? unknown : X;

/**
 * Leaves a definition to the second signature if its expected type is written by hand, and so has
 * commands but no messages. Only that signature passes the expected types on to the functions.
 */
type ExpectedVerdict<C, O> = unknown extends O
  ? unknown extends C
    ? string
    : keyof C extends never
      ? string
      : 'wrong'
  : string;

/**
 * Defines a replicated state machine from a state and plain functions. Pass the result to
 * `openCluster` in `machines`. TypeScript infers all type parameters, so you write none.
 *
 * - `state` creates the first state: plain data, maps, sets, dates, bigints and bytes.
 * - `commands` change the state, and `queries` read it. An `input` schema checks a call's input.
 * - `constraints` and `invariants` refuse changes that would break your rules.
 * - `defaults` gives stored rows a new field.
 * - `timers` run after `context.after`, and `outbox` declares the messages of `context.enqueue`.
 * - `previous` and `migrate` change the shape of the state. `partsOf` reuses earlier functions.
 *
 * A command that throws changes nothing, and its caller gets a `MachineError`.
 *
 * Throws ERR_INVALID_OPTION for a definition that is not accepted, such as an async command.
 *
 * ```ts
 * import { defineMachine } from 'coxswain';
 * import { openCluster } from 'coxswain/cluster';
 *
 * const Bank = defineMachine({
 *   state: () => new Map<string, bigint>(),
 *   commands: {
 *     pay(accounts, { to, cents }: { to: string; cents: bigint }) {
 *       const next = (accounts.get(to) ?? 0n) + cents;
 *       if (next < 0n) throw new Error('not enough money');
 *       accounts.set(to, next);
 *       return next;
 *     },
 *   },
 *   queries: { balance: (accounts, of: string) => accounts.get(of) ?? 0n },
 * });
 *
 * const cluster = await openCluster({ data: ':memory:', machines: { bank: Bank } });
 * const { bank } = cluster.machines;
 * await bank.pay({ to: 'shop', cents: 500n });
 * console.log(await bank.balance('shop')); // 500n
 * await cluster.close();
 * ```
 *
 * Only the caller parses an input whose schema is asynchronous, so change such a schema with
 * `since`. An input of over 1,000 values is checked only up to its first wrong value. A value may
 * have 500 levels. `Object.freeze`, and memory that typed arrays share, are not stored.
 *
 * @category Main API
 */
export function defineMachine<
  S extends object,
  C,
  Q = unknown,
  T = unknown,
  CNames extends string = never,
  QNames extends string = never,
  TNames extends string = never,
  CSchemas = unknown,
  QSchemas = unknown,
  None extends [] = [],
  Old = never,
  O = unknown,
  ONames extends string = never,
  CExpected = unknown,
  OExpected = unknown,
>(
  definition: InferredDefinition<
    S,
    C,
    Q,
    T,
    CNames,
    QNames,
    TNames,
    CSchemas,
    QSchemas,
    None,
    Old,
    O,
    ONames
  > &
    MigrationCheck<Old, S> &
    IfWrong<ExpectedVerdict<CExpected, OExpected>, never>,
): DefinedMachine<
  FromArgument<{ [N in keyof C]: Signature<C[N]> }> & FromExpected<CExpected>,
  FromArgument<{ [N in keyof Q]: Signature<Q[N]> }>,
  S,
  FromArgument<MessageTypes<O>> & FromExpected<OExpected>,
  MachineParts<
    S,
    FromArgument<{ [N in keyof C]: ReusedFunction<S, C[N]> }>,
    FromArgument<{ [N in keyof Q]: ReusedFunction<S, Q[N], QueryContext> }>,
    FromArgument<{ [N in keyof T]: ReusedFunction<S, T[N]> }>,
    FromArgument<{ [N in keyof O]: ReusedMessage<S, O[N]> }>
  >
>;
/** This signature takes explicit type arguments. It checks neither names nor inputs of effects. */
// With a default for any type parameter, or with one for the state of `previous`, TypeScript 5
// would not infer `S` from a method `state`.
export function defineMachine<
  S extends object,
  C extends CommandHandlers<S>,
  Q extends QueryHandlers<S>,
>(
  definition: MachineDefinition<S, C, Q> & {
    readonly commands: SchemaCheck<C>;
    readonly queries?: SchemaCheck<Q> | undefined;
  } & (StateDiffersFromPrevious | StateFitsPrevious<S>),
): DefinedMachine<
  C,
  string extends keyof Q ? Record<never, never> : Q,
  S,
  unknown,
  MachineParts<
    S,
    { [N in keyof C]: ReusedFunction<S, C[N]> },
    { [N in keyof Q as string extends N ? never : N]: ReusedFunction<S, Q[N], QueryContext> },
    TimerHandlers<S>,
    MessageHandlers<S>
  >
>;
/**
 * Makes a replicated state machine from plain functions. TypeScript infers all type parameters, so
 * a caller writes none.
 *
 * ```ts
 * const Tickets = defineMachine({
 *   state: () => ({ last: 0 }),
 *   commands: { take: (tickets) => ++tickets.last },
 *   queries: { last: (tickets) => tickets.last },
 * });
 * ```
 *
 * @category Main API
 */
export function defineMachine(definition: unknown): unknown {
  const checked = checkDefinition(definition);
  const { commands, queries, version } = checked;
  const dropped = findDroppedRules(checked);
  if (dropped !== undefined) throw invalidArgument(dropped);
  const warning = findUnrepeatable(checked);
  if (warning !== undefined) new HostMistakes(silentLogger).warn('unrepeatable', warning);
  const call = (name: string, input?: unknown) => {
    const handler = queries.get(name) ?? commands.get(name);
    if (handler === undefined) {
      throw invalidOption('call: name', name, [...commands.keys(), ...queries.keys()].join(', '));
    }
    return callOf(
      name,
      queries.has(name) ? QUERY : handler.since,
      checkAtOnce(name, handler, input),
    );
  };
  provideStandIns(createStandIn);
  const create = () => new TransactionalMachine(checked, commandReader);
  return { version, create, call, on: createBinder(checked), [DEFINITION]: checked };
}
