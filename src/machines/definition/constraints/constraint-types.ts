// The types of the options `constraints` and `invariants`, which follow from the state.
import type { StandardSchema } from '../../../host/index.ts';

/**
 * What a constraint or an invariant knows. `state` is read-only, and has all changes of the step.
 *
 * @category Defined machines
 */
export interface RuleContext<S> {
  readonly state: S;
  /** `stored` means that no step runs: an operator lists violations, or the first state is new. */
  readonly kind: 'command' | 'timer' | 'done' | 'failed' | 'patch' | 'migrate' | 'stored';
  /** The name of the command, the timer or the message; otherwise the kind. */
  readonly name: string;
}

/**
 * One row before and after a step. `old` is absent for a new row, and `value` for a deleted one.
 *
 * @category Defined machines
 */
export interface RowUpdate<K, V> {
  readonly key: K;
  readonly old?: V;
  readonly value?: V;
}

/**
 * The key and the row of a table. Any other field is one row, whose key is its name. The first
 * case is a `LargeMap`.
 *
 * @category Inferred types
 */
export type RowOf<T> = T extends Iterable<[string, infer V]> & { setSorted(sorted: boolean): void }
  ? [key: string, row: V]
  : T extends ReadonlyMap<infer K, infer V>
    ? [key: K, row: V]
    : T extends ReadonlySet<infer V>
      ? [key: V, row: V]
      : T extends readonly (infer V)[]
        ? [key: number, row: V]
        : [key: string, row: T];

/**
 * A schema that accepts the row as it is, or a function that returns true for it.
 *
 * @category Defined machines
 */
export type RowConstraint<S, K, V> =
  | StandardSchema<unknown, Partial<V>>
  | ((row: V, context: RuleContext<S> & Omit<RowUpdate<K, V>, 'value'>) => boolean);

/**
 * The constraints for the rows of the table `T`.
 *
 * @category Inferred types
 */
export type TableConstraints<S, T> =
  | RowConstraint<S, RowOf<T>[0], RowOf<T>[1]>
  | readonly RowConstraint<S, RowOf<T>[0], RowOf<T>[1]>[];

/**
 * The constraints for each field of the state `S`, or for its rows if it is a table itself.
 *
 * @category Defined machines
 */
export type Constraints<S> =
  S extends Iterable<unknown>
    ? TableConstraints<S, S>
    : { readonly [F in keyof S]?: TableConstraints<S, S[F]> | undefined };

/**
 * The values of the fields that a row may lack, for each table of the state `S`, or for its rows if
 * it is a table itself.
 *
 * @category Defined machines
 */
export type RowDefaults<S> =
  S extends Iterable<unknown>
    ? Partial<RowOf<S>[1]>
    : { readonly [F in keyof S]?: Partial<RowOf<S[F]>[1]> | undefined };

/**
 * The rows that a step has changed: a list for each field, or one list if the state is a table.
 *
 * @category Defined machines
 */
export type StateUpdates<S> =
  S extends Iterable<unknown>
    ? readonly RowUpdate<RowOf<S>[0], RowOf<S>[1]>[]
    : { readonly [F in keyof S]-?: readonly RowUpdate<RowOf<S[F]>[0], RowOf<S[F]>[1]>[] };

/**
 * Rules over all rows that one step changes, by name. Each must return true.
 *
 * @category Defined machines
 */
export type Invariants<S> = Readonly<
  Record<string, (changes: StateUpdates<S>, context: RuleContext<S>) => boolean>
>;
