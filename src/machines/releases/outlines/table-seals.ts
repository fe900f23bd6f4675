// The objects that `migrate` gets in place of an omitted table. They tell the number of rows, and
// that of a `LargeMap` changes its indexes. Any other use is reported, and throws.
//
// A seal is a proxy, and so notices all that JavaScript code does. But the runtime looks past its
// traps: `structuredClone` throws, which `migrate` may catch, and `util.types.isMap` is false. A
// decoy is a real table, with one row that reports a read, but it misses a borrowed method such as
// `Map.prototype.get`. So a trial runs `migrate` with each, and both runs must succeed.
import { tableShapeOf } from '../../recorder/shapes.ts';

export interface OmittedTable {
  /** The table in the outline. */
  readonly empty: object;
  readonly rows: number;
  /** Notes that the migration needs the rows. */
  readonly need: () => never;
  readonly indexesChanged: () => void;
}

const INDEX_METHODS: readonly unknown[] = ['addIndex', 'dropIndex', 'setSorted'];

/**
 * Nothing notices a test of the type, so the run whose result is logged needs the right type. For a
 * `Map` or a `Set`, only the decoy has that type. The probe gets the other placeholder.
 */
export function placeholderOf(table: OmittedTable, isProbe: boolean): object {
  const shape = tableShapeOf(table.empty);
  const [logged, probed] =
    shape === 'map' || shape === 'set' ? [decoyOf, sealOf] : [sealOf, decoyOf];
  return isProbe ? probed(table) : logged(table);
}

function sealOf({ empty, indexesChanged, need, rows }: OmittedTable): object {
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

function decoyOf(table: OmittedTable): object {
  const { empty, need, rows } = table;
  const shape = tableShapeOf(empty);
  const seal = sealOf(table);
  const contents = { 0: { get: need, enumerable: true } };
  const row: object = Object.create(seal, contents);
  // To the runtime, a `LargeMap` is an object without contents.
  if (shape === 'largeMap') return row;
  if (shape === 'map') return Object.setPrototypeOf(new Map([[row, row]]), seal);
  if (shape === 'set') return Object.setPrototypeOf(new Set([row]), seal);
  const list = Object.defineProperties([], { ...contents, length: { value: rows } });
  return Object.setPrototypeOf(list, seal);
}
