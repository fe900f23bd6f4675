// The objects that `migrate` gets in place of an omitted table. They tell the number of rows, and
// that of a `LargeMap` changes its indexes. Any other use is reported, and throws.
//
// A seal is a proxy, and so notices all that JavaScript code does. But the runtime looks past its
// traps: `structuredClone` throws, which `migrate` may catch, and `util.types.isMap` is false. So a
// trial also runs `migrate` with decoys. A decoy is a real table, with one row that reports a read.
import { tableShapeOf } from '../recorder/shapes.ts';

export interface OmittedTable {
  /** The table in the outline. */
  readonly empty: object;
  readonly rows: number;
  /** Notes that the migration needs the rows. */
  readonly need: () => never;
  readonly indexesChanged: () => void;
}

const INDEX_METHODS: readonly unknown[] = ['addIndex', 'dropIndex', 'setSorted'];

export function sealOf({ empty, indexesChanged, need, rows }: OmittedTable): object {
  const get = (_: object, key: string | symbol) => {
    if (key === (Array.isArray(empty) ? 'length' : 'size')) return rows;
    if (tableShapeOf(empty) !== 'largeMap' || !INDEX_METHODS.includes(key)) return need();
    return (...given: readonly unknown[]) => {
      const result: unknown = Reflect.apply(Reflect.get(empty, key), empty, given);
      indexesChanged();
      return result;
    };
  };
  const traps = Object.getOwnPropertyNames(Reflect).map((trap) => [trap, need]);
  return new Proxy(empty, { ...Object.fromEntries(traps), get });
}

export function decoyOf(table: OmittedTable): object {
  const { empty, need, rows } = table;
  const shape = tableShapeOf(empty);
  // To the runtime, a `LargeMap` is an object without contents.
  if (shape === 'largeMap')
    return Object.create(sealOf(table), { row: { get: need, enumerable: true } });
  const row = Object.defineProperty(shape === 'array' ? [] : {}, 0, {
    get: need,
    enumerable: true,
  });
  if (shape === 'array') return Object.assign(row, { length: rows });
  const decoy = shape === 'map' ? new Map([[row, row]]) : new Set([row]);
  return Object.setPrototypeOf(decoy, sealOf(table));
}
