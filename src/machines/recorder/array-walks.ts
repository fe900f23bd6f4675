// The methods that walk a top-level array. Those of `Array` would pass a trap of the proxy once or
// twice for each row, with the index as a string.
import { DRAFT } from '../values/slices/state-walk.ts';
import { DraftIterator, END } from './draft-iterator.ts';

export interface WalkedList {
  readonly length: number;
  /** False for a hole, and behind the end. */
  hasRow(index: number): boolean;
  /** Undefined for a hole, and behind the end. */
  rowAt(index: number): unknown;
}

type ShownList = { readonly [DRAFT]?: Partial<WalkedList> } | undefined;
type RowVisit = (row: unknown, index: number, list: unknown) => unknown;
type ListWalk = (list: WalkedList, visit: RowVisit, shown: ShownList) => unknown;

const WALKS: Readonly<Record<string, ListWalk>> = {
  find(list, visit, shown) {
    for (let at = 0, { length } = list; at < length; at++) {
      const row = list.rowAt(at);
      if (visit(row, at, shown)) return row;
    }
    return undefined;
  },
  findIndex(list, visit, shown) {
    for (let at = 0, { length } = list; at < length; at++) {
      if (visit(list.rowAt(at), at, shown)) return at;
    }
    return -1;
  },
  filter(list, visit, shown) {
    const rows: unknown[] = [];
    forEachRow(list, (row, at) => visit(row, at, shown) && rows.push(row));
    return rows;
  },
  map(list, visit, shown) {
    const results: unknown[] = new Array(list.length);
    forEachRow(list, (row, at) => {
      results[at] = visit(row, at, shown);
    });
    return results;
  },
  forEach: (list, visit, shown) => forEachRow(list, (row, at) => visit(row, at, shown)),
  some: (list, visit, shown) => hasRowThat(list, (row, at) => visit(row, at, shown)),
  every: (list, visit, shown) => !hasRowThat(list, (row, at) => !visit(row, at, shown)),
};

/** Each method leaves a borrowed call, and a callback that is no function, to that of `Array`. */
export const ARRAY_WALKS: object = {
  ...Object.fromEntries(Object.entries(WALKS).map(([name, walk]) => [name, methodOf(name, walk)])),
  reduce,
  values,
  [Symbol.iterator]: values,
};

function methodOf(name: string, walk: ListWalk): unknown {
  return function (this: ShownList, visit: unknown, thisArg?: unknown): unknown {
    const list = listOf(this);
    if (list === undefined || typeof visit !== 'function') {
      return Reflect.get(Array.prototype, name).call(this, visit, thisArg);
    }
    return walk(list, (thisArg === undefined ? visit : visit.bind(thisArg)) as RowVisit, this);
  };
}

function reduce(this: ShownList, ...given: unknown[]): unknown {
  const list = listOf(this);
  const [add, first] = given;
  if (list === undefined || typeof add !== 'function' || given.length < 2) {
    return Reflect.apply(Array.prototype.reduce, this, given);
  }
  let sum = first;
  forEachRow(list, (row, at) => {
    sum = add(sum, row, at, this);
  });
  return sum;
}

function values(this: ShownList): IterableIterator<unknown> {
  const list = listOf(this);
  if (list === undefined) return Array.prototype.values.call(this);
  let at = 0;
  return new DraftIterator(() => {
    if (at < list.length) return list.rowAt(at++);
    // An iterator that has ended does not see later rows.
    at = Number.POSITIVE_INFINITY;
    return END;
  });
}

function listOf(shown: ShownList): WalkedList | undefined {
  const list = shown?.[DRAFT];
  return list?.rowAt === undefined ? undefined : (list as WalkedList);
}

/** Skips holes, and the rows that are appended during the walk. */
function hasRowThat(list: WalkedList, test: (row: unknown, index: number) => unknown): boolean {
  for (let at = 0, { length } = list; at < length; at++) {
    if (list.hasRow(at) && test(list.rowAt(at), at)) return true;
  }
  return false;
}

function forEachRow(list: WalkedList, visit: (row: unknown, index: number) => unknown): void {
  hasRowThat(list, (row, at) => void visit(row, at));
}
