// A small search index that follows a table: the program to copy for a `ChangeSink` of your own.
import type { Batch, ChangeSink, PageQuery, Row, StreamPosition } from 'coxswain/databases';

export class SearchIndex implements ChangeSink {
  readonly #items = new Map<string, string>();
  /** A real index stores it together with the rows, or after them. */
  #position: StreamPosition = {
    fencingToken: 0,
    cursor: undefined,
    progress: undefined,
    rejected: 0,
  };

  find(word: string): readonly string[] {
    return [...this.#items.values()].filter((item) => item.split(' ').includes(word));
  }

  async prepare(): Promise<readonly string[]> {
    return ['orders'];
  }

  async open(): Promise<StreamPosition> {
    return this.#position;
  }

  async apply({ changes, from, progress, to }: Batch): Promise<number> {
    if (from !== this.#position.cursor) throw new Error('another process has written');
    for (const change of changes) {
      if (change.type === 'truncate') this.#items.clear();
      else if (change.type === 'delete') this.#items.delete(String(change.key['id']));
      else this.#items.set(String(change.key['id']), String(change.row['item']));
    }
    this.#position = { ...this.#position, cursor: to, progress };
    return 0;
  }

  /** Is asked when a table is copied again, to find rows that are gone. */
  async readKeys({ after }: PageQuery): Promise<readonly Row[]> {
    return after === undefined ? [...this.#items.keys()].map((id) => ({ id })) : [];
  }

  async readRejected(): Promise<readonly []> {
    return [];
  }

  async forget(): Promise<string | undefined> {
    return this.#position.cursor;
  }
}
