// A sink of the host's own: here, an index from words to articles.
import type { Batch, ChangeSink, Row, StreamPosition } from 'coxswain/databases';
import { fromPg, syncTables } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

class WordIndex implements ChangeSink {
  readonly #titles = new Map<string, string>();
  #position: StreamPosition = {
    fencingToken: 0,
    cursor: undefined,
    progress: undefined,
    rejected: 0,
  };

  find(word: string): readonly string[] {
    const found = [...this.#titles].filter(([, title]) => title.split(' ').includes(word));
    return found.map(([id]) => id).sort();
  }

  prepare = async () => ['articles'];

  async open(): Promise<StreamPosition> {
    return this.#position;
  }

  async apply({ changes, from, progress, to }: Batch): Promise<number> {
    if (from !== this.#position.cursor) throw new Error('another process has written');
    for (const change of changes) {
      if (change.type === 'truncate') this.#titles.clear();
      else if (change.type === 'delete') this.#titles.delete(String(change.key['id']));
      else this.#titles.set(String(change.key['id']), String(change.row['title']));
    }
    this.#position = { ...this.#position, cursor: to, progress };
    return 0;
  }

  async readKeys({ after }: { readonly after: Row | undefined }): Promise<readonly Row[]> {
    return after === undefined ? [...this.#titles.keys()].map((id) => ({ id })) : [];
  }

  readRejected = async () => [];
  forget = async () => this.#position.cursor;
}

describe.skipIf(server === undefined)('a sink of the host', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('gets the rows and every change, and continues after a restart', async () => {
    await pair.from.query(`create table articles (id int primary key, title text);
      insert into articles values (1, 'red boats'), (2, 'blue boats'), (3, 'red cars')`);
    const index = new WordIndex();
    const options = { from: fromPg(pair.from), to: index, tables: ['articles'] };
    const first = await syncTables(options);
    await first.caughtUp();
    expect(index.find('boats')).toEqual(['1', '2']);
    await first.close();
    await pair.from.query("update articles set title = 'old boats' where id = 3");
    await pair.from.query('delete from articles where id = 1');
    const second = await syncTables(options);
    await second.caughtUp();
    expect(index.find('boats')).toEqual(['2', '3']);
    expect(second.status().recordsSynced).toBe(2);
    await second.uninstall();
  });
});
