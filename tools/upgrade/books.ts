// The machines that 0.8.0 runs in its modes without `strict`, and that the upgrade converts.
import type { ReadOptions } from 'coxswain';
import type { Build } from './builds.ts';
import type { BookContents } from './journal.ts';

export interface Book {
  enter(id: string): Promise<number>;
  /** Changes the state, and then throws. */
  spoil(): Promise<never>;
  contents(input: undefined, options?: ReadOptions): Promise<BookContents>;
}

interface BookState {
  readonly ids: string[];
  spoiled: number;
  cover?: string;
}

const commands = {
  enter(book: BookState, id: string) {
    if (book.cover !== undefined) delete book.cover;
    return book.ids.push(id);
  },
  spoil(book: BookState) {
    book.spoiled++;
    throw new Error('spoiled');
  },
};

const parts = {
  state: (): BookState => ({ ids: [], spoiled: 0 }),
  commands,
  queries: { contents: (book: BookState) => book },
};

/** The program of the first two is the same in both builds. */
export function booksOf({ defineMachine }: typeof import('coxswain'), { age }: Build) {
  const plain = defineMachine(parts);
  const withCover = () => ({ ...parts.state(), cover: 'red' });
  return {
    plain,
    transactional: defineMachine({ ...parts, transactional: true, state: withCover }),
    raised: age === 'old' ? plain : defineMachine({ ...parts, previous: plain }),
  };
}
