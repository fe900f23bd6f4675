// Three releases of a strict machine. The second adds a table, a field and an index without a
// version. The third is a version that renames a large table, and keeps it.
import type * as coxswain from 'coxswain';

export const BOOKS = 300;

export function shelvesOf({
  defineMachine,
  LargeMap,
}: Pick<typeof coxswain, 'defineMachine' | 'LargeMap'>) {
  const fill = ({ books, titles }) => {
    for (let id = 0; id < BOOKS; id++) {
      books.set(`b${id}`, { shelf: id % 100 });
      titles.set(id, `Größe ${id}`);
    }
  };
  const lend = (state, book) => {
    state.loans.set(++state.lastLoan, book);
    return state.lastLoan;
  };
  const summary = ({ books, loans, names }) => ({
    onShelf: Array.from(books.range({ index: 'shelf', equals: 7 }), ([key]) => key),
    loans: [...loans],
    names: [...names.values()],
  });
  const added = () => ({
    books: new LargeMap([], { indexes: { shelf: 'shelf' } }),
    loans: new Map(),
    lastLoan: 1000,
  });
  const first = defineMachine({
    strict: true,
    state: () => ({ books: new LargeMap(), titles: new Map() }),
    commands: { fill },
  });
  const second = defineMachine({
    strict: true,
    state: () => ({ ...added(), titles: new Map() }),
    commands: { fill, lend },
  });
  const third = defineMachine({
    strict: true,
    previous: second,
    state: () => ({ ...added(), names: new Map() }),
    migrate: ({ titles, ...rest }) => ({ ...rest, names: titles }),
    commands: { lend },
    queries: { summary },
  });
  return { first, second, third };
}
