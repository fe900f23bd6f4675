// The types that tie the indexes of a `LargeMap` to its values.
import type { IndexValue } from './sort-key.ts';

/**
 * The fields of `V` that an index can have.
 *
 * @category Defined machines
 */
export type IndexField<V> = unknown extends V
  ? string
  : V extends object
    ? {
        [F in keyof V & string]: unknown extends V[F]
          ? F
          : [Extract<V[F], IndexValue>] extends [never]
            ? never
            : F;
      }[keyof V & string]
    : never;

/**
 * The names that lead to a nested field of `V`, such as `['address', 'city']`. The compiler checks
 * the first three names.
 *
 * @category Defined machines
 */
export type IndexPath<V> = PathIn<V, []>;

type PathIn<V, Depth extends readonly 0[]> = unknown extends V
  ? readonly string[]
  : V extends HasNoFields
    ? never
    : Depth['length'] extends 3
      ? readonly [string, ...string[]]
      :
          | readonly [IndexField<V>]
          | {
              [F in keyof V & string]: Prepend<F, PathIn<V[F], [...Depth, 0]>>;
            }[keyof V & string];

type Prepend<F, Path> = Path extends readonly string[] ? readonly [F, ...Path] : never;

/**
 * The values into which the path of a nested field cannot lead.
 *
 * @category Inferred types
 */
export type HasNoFields =
  | IndexValue
  | null
  | undefined
  | readonly unknown[]
  | ArrayBufferView
  | ReadonlySet<unknown>
  | ReadonlyMap<unknown, unknown>;

/**
 * An index of a `LargeMap` over top-level fields: the name of one field, or several fields in the
 * order of their rank. With `unique`, no two entries may be equal in all of them.
 *
 * @category Defined machines
 */
export type IndexOptions<V> =
  | IndexField<V>
  | { readonly fields: readonly IndexField<V>[]; readonly unique?: boolean | undefined };

/**
 * Any index of a `LargeMap`: the name of one field, a list of fields, or `{ fields, unique }`. In a
 * list of fields, a nested field is a list of names: `[['address', 'city'], 'name']`.
 *
 * @category Defined machines
 */
export type IndexDeclaration<V> =
  | IndexOptions<V>
  | readonly (IndexField<V> | IndexPath<V>)[]
  | {
      readonly fields: readonly (IndexField<V> | IndexPath<V>)[];
      readonly unique?: boolean | undefined;
      /** Makes null a value, which sorts first or last. Also for the first field, and `unique`. */
      readonly nulls?: 'first' | 'last' | undefined;
    };

/**
 * The second type argument of a `LargeMap`: the names of its indexes, or their declarations by
 * name. With declarations, the compiler checks each bound of a range against its field.
 *
 * @category Defined machines
 */
export type DeclaredIndexes = string | object;

/**
 * The names that the indexes of a `LargeMap<V, I>` may have: those in `I`, or else those of the
 * fields.
 *
 * @category Defined machines
 */
export type IndexName<V, I extends DeclaredIndexes = never> = [I] extends [never]
  ? IndexField<V>
  : [I] extends [string]
    ? I
    : keyof I & string;
