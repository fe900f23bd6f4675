// What lodash's `cloneDeep(state)` makes of a `LargeMap` in a transactional command.
//
// lodash cannot copy private fields, so its clone is an empty shell. Filling that shell would cost
// each such command a pass over the whole table. Sharing the table would commit the writes to the
// clone. So the clone reads the table for as long as both are equal, and refuses all other uses.
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { refusedWrite } from './index-scope.ts';

/** `forEach` and the iterator call `entries`. */
const READS = ['count', 'entries', 'get', 'has', 'keys', 'range', 'values'];
const WRITES = ['addIndex', 'clear', 'delete', 'dropIndex', 'set', 'setSorted', 'update'];

/** Turns `clone` into a read-only view of `table`. */
export function viewThrough(clone: object, table: object, isUnchanged: () => boolean): void {
  const read = (name: string) => {
    if (isUnchanged()) return Reflect.get(table, name);
    throw refusal('cannot be read after its original has changed');
  };
  Object.defineProperty(clone, 'size', { get: () => read('size') });
  for (const name of READS) {
    const value = (...args: readonly unknown[]) => Reflect.apply(read(name), table, args);
    Object.defineProperty(clone, name, { value });
  }
  for (const name of WRITES) {
    Object.defineProperty(clone, name, { value: refuseWrite });
  }
}

function refuseWrite(): never {
  throw refusedWrite(refusal('is read-only'));
}

function refusal(fact: string): Error {
  return invalidArgument(
    `a LargeMap from a function such as cloneDeep ${fact}. Copy the table with new Map(table)`,
  );
}
