// Lets the compiler refuse a range that cannot match any entry, because a bound has the wrong type.
// A bound of a wider type, such as `IndexValue`, may be right, and is accepted.
import type { IfWrong } from '../if-wrong.ts';
import type { HasNoFields } from './index-types.ts';
import type { RangeOptions } from './range-bounds.ts';
import type { IndexValue } from './sort-key.ts';

/**
 * Refuses the options `O` for a range of a `LargeMap<V, I>` if one of them is unknown, or if a
 * bound or `equals` cannot have the type of its field.
 *
 * @category Inferred types
 */
export type RangeCheck<V, I, O> = IfWrong<
  OneVerdict<BoundsVerdict<V, I, O>>,
  { readonly 'each bound must have the type of its field, or be a string for the key': never }
> &
  IfWrong<
    OneVerdict<EqualsVerdict<V, FieldsOfIndex<I, Option<O, 'index'>>, ListOf<Option<O, 'equals'>>>>,
    { readonly 'equals must have the types of its fields': never }
  > &
  IfWrong<
    string extends keyof O ? string : [UnknownOption<O>] extends [never] ? string : 'wrong',
    { readonly [Name in UnknownOption<O>]: 'range has no such option' }
  >;

/** An optional property does not count, because it may be absent when `range` is called. */
type UnknownOption<O> = {
  [Name in Exclude<keyof O, keyof RangeOptions>]: O extends Record<Name, unknown> ? Name : never;
}[Exclude<keyof O, keyof RangeOptions>];

type Option<O, Name> = O extends unknown ? (Name extends keyof O ? O[Name] : undefined) : never;

/** Options of a union type are wrong only if all members are. Generic options are never wrong. */
type OneVerdict<Verdicts> = [Verdicts, 'wrong'] extends ['wrong', Verdicts] ? 'wrong' : string;

type BoundsVerdict<V, I, O> = O extends unknown
  ? true extends IsWrongBound<O, 'gt' | 'gte' | 'lt' | 'lte', BoundType<V, I, O>>
    ? 'wrong'
    : string
  : never;

type IsWrongBound<O, Name, Wanted> = Name extends keyof O ? AreDisjoint<O[Name], Wanted> : false;

type AreDisjoint<Given, Wanted> = [SortType<Given>] extends [never]
  ? false
  : [Wanted] extends [never]
    ? false
    : [Extract<SortType<Given>, Wanted>] extends [never]
      ? true
      : false;

type EqualsVerdict<V, Fields, Values> = Values extends readonly [infer Value, ...infer Later]
  ? Fields extends readonly [infer Field, ...infer Rest]
    ? AreDisjoint<Value, TypeAt<V, Field>> extends true
      ? 'wrong'
      : EqualsVerdict<V, Rest, Later>
    : AreDisjoint<Value, AnyFieldType<V, []>> extends true
      ? 'wrong'
      : string
  : string;

/** The type of the first field that `equals` leaves open, or else that of the key. */
type BoundType<V, I, O> =
  unknown extends Option<O, 'index' | 'equals'>
    ? IndexValue
    : TypeAfter<V, FieldsOfIndex<I, Option<O, 'index'>>, ListOf<Option<O, 'equals'>>>;

type TypeAfter<V, Fields, Values> = Fields extends readonly []
  ? string
  : Values extends readonly []
    ? Fields extends readonly [infer Field, ...unknown[]]
      ? TypeAt<V, Field>
      : AnyFieldType<V, []>
    : [Fields, Values] extends [
          readonly [unknown, ...infer Rest],
          readonly [unknown, ...infer Later],
        ]
      ? TypeAfter<V, Rest, Later>
      : AnyFieldType<V, []> | string;

type ListOf<E> = E extends undefined ? [] : E extends readonly unknown[] ? E : [E];

/** Unknown unless `I` has the declaration. An index that is named after a field may have others. */
type FieldsOfIndex<I, Name> = Name extends undefined
  ? []
  : [I] extends [string]
    ? string[]
    : Name extends keyof I
      ? FieldsIn<I[Name]>
      : string[];

type FieldsIn<D> = D extends string
  ? [D]
  : D extends { readonly fields: infer Fields }
    ? Fields
    : D;

type TypeAt<V, Field> = unknown extends V
  ? IndexValue
  : Field extends readonly []
    ? SortType<V>
    : ListOf<Field> extends readonly [infer Name, ...infer Rest]
      ? V extends unknown
        ? Name extends keyof V
          ? TypeAt<V[Name], Rest>
          : never
        : never
      : IndexValue;

type AnyFieldType<V, Depth extends readonly 0[]> = unknown extends V
  ? IndexValue
  : V extends HasNoFields
    ? SortType<V>
    : Depth['length'] extends 3
      ? IndexValue
      : [keyof V] extends [never]
        ? IndexValue
        : AnyFieldType<V[keyof V], [...Depth, 0]>;

/** Widens literals and brands, because a bound need not be a value that its field can have. */
type SortType<T> = unknown extends T
  ? IndexValue
  : T extends string
    ? string
    : T extends number
      ? number
      : T extends bigint
        ? bigint
        : T extends boolean
          ? boolean
          : T extends Date
            ? Date
            : never;
