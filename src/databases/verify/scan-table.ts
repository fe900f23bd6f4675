// Finds the rows of a table that may differ. Where both servers can compute the same checksums,
// they compare ranges of keys, which grow while they are equal and shrink where they are not.
// Otherwise the source's rows are compared by the target, and the target's keys are looked up in
// the source.
//
// Writes continue meanwhile, so a row that is found here may only be on its way.
import type { Row, RowKey, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { StreamSession } from '../pipeline/stream-session.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import type { KeyRange, KeyRanges } from '../shared/database-probe.ts';
import type { KeyTuple } from '../shared/key-spellings.ts';
import { PageSize } from '../shared/page-size.ts';
import { bothSides, type StreamAccess } from './stream-access.ts';

export interface ScannedRows {
  /** How many of the source's rows were compared. */
  readonly rows: number;
  readonly suspects: readonly RowKey[];
}

interface ScannedPage extends ScannedRows {
  /** The last key; undefined at the end of the table. */
  readonly last: Row | undefined;
}

interface RangePair {
  readonly source: KeyRanges;
  readonly target: KeyRanges;
}

/** Changes wait while a range is compared, so a range takes about this long at most. */
const MAX_RANGE_MS = 500;
const MIN_RANGE_ROWS = 1000;
const MAX_RANGE_ROWS = 256_000;
const RANGE_FACTOR = 4;
const KEYS_PER_PAGE = 2000;

export class TableScan {
  readonly #access: StreamAccess;
  readonly #shape: TableShape;
  readonly #size = new PageSize();

  constructor(access: StreamAccess, shape: TableShape) {
    this.#access = access;
    this.#shape = shape;
  }

  async *scan(): AsyncGenerator<ScannedRows, void, undefined> {
    const ranges = await this.#access.run((session, signal) => this.#openRanges(session, signal));
    if (ranges !== undefined) return yield* this.#scanRanges(ranges);
    yield* this.#pages((after) => this.#compareRows(after));
    if (!this.#access.keepsExtraRows) yield* this.#pages((after) => this.#findExtraRows(after));
  }

  async *#pages(
    read: (after: Row | undefined) => Promise<ScannedPage>,
    first?: Row,
  ): AsyncGenerator<ScannedRows, void, undefined> {
    let after = first;
    do {
      const page = await read(after);
      yield page;
      after = page.last;
    } while (after !== undefined);
  }

  async #openRanges(session: StreamSession, signal: AbortSignal): Promise<RangePair | undefined> {
    const { mappings, probes } = this.#access;
    if (session.converter.has(this.#shape.name)) return undefined;
    const [from, to] = bothSides(this.#shape, mappings);
    const source = await probes.source?.openRanges(from, signal);
    const target = source && (await probes.target?.openRanges(to, signal));
    return source && target?.signature === source.signature ? { source, target } : undefined;
  }

  async *#scanRanges(ranges: RangePair): AsyncGenerator<ScannedRows, void, undefined> {
    const { clock, keepsExtraRows } = this.#access;
    let after: Row | undefined;
    for (let size = MIN_RANGE_ROWS; ; ) {
      const startedMs = clock.now();
      let page = await this.#compareChecksums(ranges, after, size);
      if (page === 'unequal' && size > MIN_RANGE_ROWS) {
        size /= RANGE_FACTOR;
        continue;
      }
      if (page === 'unusable') {
        yield* this.#pages((each) => this.#compareRows(each), after);
        if (!keepsExtraRows) yield* this.#pages((each) => this.#findExtraRows(each));
        return;
      }
      if (page === 'unequal') {
        page = await this.#compareRows(after);
        if (!keepsExtraRows) yield* this.#findExtraRowsIn(ranges.target, after, page.last);
      } else if ((clock.now() - startedMs) * RANGE_FACTOR < MAX_RANGE_MS) {
        size = Math.min(MAX_RANGE_ROWS, size * RANGE_FACTOR);
      }
      yield page;
      if (page.last === undefined) return;
      after = page.last;
    }
  }

  #compareChecksums(
    { source, target }: RangePair,
    afterRow: Row | undefined,
    size: number,
  ): Promise<ScannedPage | 'unequal' | 'unusable'> {
    const after = afterRow && this.#valuesOf(afterRow);
    return this.#access.run(async (_, signal) => {
      try {
        const range = { after, last: await source.findEnd(after, size, signal) };
        const sums = [source.checksum(range, signal), target.checksum(range, signal)] as const;
        await Promise.allSettled(sums);
        const [ours, theirs] = await Promise.all(sums);
        if (ours.rows !== theirs.rows || ours.sum !== theirs.sum) return 'unequal';
        return { rows: ours.rows, suspects: [], last: range.last && this.#rowOf(range.last) };
      } catch (error) {
        // A server may lack the hash function, or the target's type may refuse a key.
        if (isRefusedQuery(error)) return 'unusable';
        throw error;
      }
    });
  }

  #compareRows(after: Row | undefined): Promise<ScannedPage> {
    const { findDifferent, run, source } = this.#access;
    return run(async (session, signal) => {
      const query = { table: this.#shape.name, after, limit: this.#size.rows };
      const page = await source.readPage(query, signal);
      this.#size.learn(page);
      const { changes, refused } = session.converter.convert(page);
      const different = changes.length === 0 ? [] : await findDifferent(changes, signal);
      const last = page.at(-1);
      const suspects = [...different, ...refused];
      return { rows: page.length, suspects, last: last && 'key' in last ? last.key : undefined };
    });
  }

  #findExtraRows(after: Row | undefined): Promise<ScannedPage> {
    const query = { table: this.#shape.name, after, limit: KEYS_PER_PAGE };
    return this.#lookUp((signal) => this.#access.sink.readKeys(query, signal));
  }

  #findExtraRowsIn(
    target: KeyRanges,
    first: Row | undefined,
    last: Row | undefined,
  ): AsyncGenerator<ScannedRows, void, undefined> {
    const read = async (after: Row | undefined, signal: AbortSignal) => {
      const range: KeyRange = {
        after: after && this.#valuesOf(after),
        last: last && this.#valuesOf(last),
      };
      return (await target.readKeys(range, KEYS_PER_PAGE, signal)).map((key) => this.#rowOf(key));
    };
    return this.#pages((after) => this.#lookUp((signal) => read(after, signal)), first);
  }

  #lookUp(readKeys: (signal: AbortSignal) => Promise<readonly Row[]>): Promise<ScannedPage> {
    const { run, source } = this.#access;
    return run(async (_, signal) => {
      const keys = (await readKeys(signal)).map((key) => ({ table: this.#shape.name, key }));
      const absent = keys.length === 0 ? [] : await source.findMissing(keys, signal);
      const suspects = absent.flatMap((change) => ('key' in change ? [change] : []));
      return { rows: 0, suspects, last: keys.at(-1)?.key };
    });
  }

  #valuesOf(key: Row): KeyTuple {
    return this.#shape.key.map((name) => key[name] ?? null);
  }

  #rowOf(values: KeyTuple): Row {
    return Object.fromEntries(this.#shape.key.map((name, at) => [name, values[at] ?? null]));
  }
}

function isRefusedQuery(error: unknown): boolean {
  return error instanceof CoxswainError && /^(22|42|0A)/.test(sqlStateOf(error.cause) ?? '');
}
