// The mistakes in a definition that its types can show, although each part of it is well formed.
// Each check is intersected with a parameter of `defineMachine`. It is `unknown` for a correct
// definition, and otherwise a type that names the mistake in the compiler's error.
import type { StandardSchema } from '../../host/index.ts';
import type { IfWrong } from '../values/if-wrong.ts';
import type { PreviousMachine, RunOf } from './definition.ts';

/**
 * Requires `migrate` unless the state `Old` of `previous` is also a valid state `S`.
 *
 * @category Inferred types
 */
export type MigrationCheck<Old, S> = IfWrong<
  unknown extends Old ? string : [Old] extends [S] ? string : 'wrong',
  StateDiffersFromPrevious
>;

/**
 * What a definition needs if its state has another type than the state of `previous`.
 *
 * @category Inferred types
 */
export interface StateDiffersFromPrevious {
  readonly migrate: object;
}

/**
 * A definition with the state `S` that needs no `migrate`. The type of its `previous` has a state
 * that fits `S`, or says nothing about the state. Types of the second kind, such as
 * `AnyDefinedMachine`, have no `call`.
 *
 * @category Inferred types
 */
export interface StateFitsPrevious<S> {
  readonly previous?:
    | PreviousMachine<NoInfer<S>>
    | { readonly version: number; readonly call?: undefined }
    | undefined;
}

/**
 * Refuses each command or query in `H` whose `run` does not accept the output of its schema.
 *
 * @category Inferred types
 */
export type SchemaCheck<H> = {
  readonly [N in keyof H]: IfWrong<
    SchemaVerdict<H[N]>,
    'the input of run must accept the output of the schema'
  >;
};

/** Without `strictNullChecks`, zod makes every field optional, so nothing can be compared. */
type SchemaVerdict<H> = undefined extends string
  ? string
  : H extends { readonly input: StandardSchema<unknown, infer Out> }
    ? RunOf<H> extends (state: never, input: Out, context: never) => unknown
      ? string
      : RunOf<H> extends (state: never, input: Lenient<Out>, context: never) => unknown
        ? string
        : 'wrong'
    : string;

/**
 * The output of a schema, without the differences that contradict nothing: `run` may give a type to
 * what the schema leaves unknown, and may omit `readonly` and the `undefined` of an optional field.
 */
type Lenient<T> = unknown extends T
  ? never
  : T extends ComparedAsItIs
    ? T
    : T extends readonly (infer Item)[]
      ? Lenient<Item>[]
      : {
          [F in keyof T]: Lenient<IsOptional<T, F> extends true ? Exclude<T[F], undefined> : T[F]>;
        };

type ComparedAsItIs =
  | string
  | number
  | bigint
  | Date
  | Uint8Array
  | ReadonlySet<unknown>
  | ReadonlyMap<unknown, unknown>
  | readonly [unknown, ...unknown[]];

type IsOptional<T, F extends keyof T> = Partial<Pick<T, F>> extends Pick<T, F> ? true : false;

/**
 * Refuses each command or query in `H` that has a second input in the place of its context.
 *
 * @category Inferred types
 */
export type InputCheck<H> = {
  readonly [N in keyof H]: IfWrong<
    RunOf<H[N]> extends (state: never, input: never, context: infer Third) => unknown
      ? [Extract<Third, object>] extends [never]
        ? unknown extends Third
          ? string
          : [Third] extends [never]
            ? string
            : 'wrong'
        : string
      : 'wrong',
    'a command or query takes one input, so put several values into one object'
  >;
};
