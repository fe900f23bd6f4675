// Finds the rows of a table that may differ. Where both servers can compute the same checksums,
// they compare ranges of keys, which grow while they are equal and shrink where they are not.
// Otherwise the source's rows are compared by the target, and the target's keys are looked up in
// the source.
//
// Writes continue meanwhile, so a row that is found here may only be on its way. Each scan ends
// at a high-water mark; see `bounded-scan.ts`.
import type { PageQuery, Row, RowKey, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { StreamSession } from '../pipeline/stream-session.ts';
import { lastKeyOf, nextPosition, type ScanPosition } from '../shared/bounded-scan.ts';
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
  /** Undefined at the end of the table. */
  readonly next: ScanPosition | undefined;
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
    yield* this.#scanRows({});
  }

  async *#scanRows(first: ScanPosition): AsyncGenerator<ScannedRows, void, undefined> {
    yield* this.#pages((position) => this.#compareRows(position), first);
    if (this.#access.keepsExtraRows) return;
    yield* this.#pages((position) => this.#findExtraRows(position), {});
  }

  async *#pages(
    read: (position: ScanPosition) => Promise<ScannedPage>,
    first: ScanPosition,
  ): AsyncGenerator<ScannedRows, void, undefined> {
    for (let position: ScanPosition | undefined = first; position !== undefined;) {
      const page = await read(position);
      yield page;
      position = page.next;
    }
  }

  async #openRanges(session: StreamSession, signal: AbortSignal): Promise<RangePair | undefined> {
    const { mappings, probes } = this.#access;
    if (session.converter.has(this.#shape.name)) return undefined;
    const [from, to] = bothSides(this.#shape, mappings);
    // The target's checksums would include the rows of other streams.
    if (from.mapping?.constants !== undefined) return undefined;
    const source = await probes.source?.openRanges(from, signal);
    const target = source && (await probes.target?.openRanges(to, signal));
    return source && target?.signature === source.signature ? { source, target } : undefined;
  }

  async *#scanRanges(ranges: RangePair): AsyncGenerator<ScannedRows, void, undefined> {
    const { clock, keepsExtraRows, run, source } = this.#access;
    const until = await run(async (_, signal) => source.readLastKey?.(this.#shape.name, signal));
    let position: ScanPosition = { until };
    for (let size = MIN_RANGE_ROWS; ;) {
      const startedMs = clock.now();
      let page = await this.#compareChecksums(ranges, position, size);
      if (page === 'unequal' && size > MIN_RANGE_ROWS) {
        size /= RANGE_FACTOR;
        continue;
      }
      if (page === 'unusable') return yield* this.#scanRows(position);
      if (page === 'unequal') {
        page = await this.#compareRows(position);
        const range = { after: position.after, until: page.next?.after };
        if (!keepsExtraRows) yield* this.#findExtraRowsIn(ranges.target, range);
      } else if ((clock.now() - startedMs) * RANGE_FACTOR < MAX_RANGE_MS) {
        size = Math.min(MAX_RANGE_ROWS, size * RANGE_FACTOR);
      }
      yield page;
      if (page.next === undefined) return;
      position = page.next;
    }
  }

  #compareChecksums(
    { source, target }: RangePair,
    position: ScanPosition,
    size: number,
  ): Promise<ScannedPage | 'unequal' | 'unusable'> {
    const rest = this.#rangeOf(position);
    return this.#access.run(async (_, signal) => {
      try {
        // The last range is open, because the target may have rows after those of the source.
        const range = { ...rest, last: await source.findEnd(rest, size, signal) };
        const sums = [source.checksum(range, signal), target.checksum(range, signal)] as const;
        await Promise.allSettled(sums);
        const [ours, theirs] = await Promise.all(sums);
        if (ours.rows !== theirs.rows || ours.sum !== theirs.sum) return 'unequal';
        const next = range.last && { ...position, after: this.#rowOf(range.last) };
        return { rows: ours.rows, suspects: [], next };
      } catch (error) {
        // A server may lack the hash function, or the target's type may refuse a key.
        if (isRefusedQuery(error)) return 'unusable';
        throw error;
      }
    });
  }

  #compareRows({ after, until }: ScanPosition): Promise<ScannedPage> {
    const { findDifferent, run, source } = this.#access;
    return run(async (session, signal) => {
      const query = { table: this.#shape.name, after, until, limit: this.#size.rows };
      const read = (each: PageQuery) => source.readPage(each, signal);
      const page = await read(query);
      const count = page.length;
      const last = lastKeyOf(page);
      const next = await nextPosition({ side: source, query, count, last, read }, signal);
      this.#size.learn(page);
      const { changes, refused } = session.converter.convert(page);
      const different = changes.length === 0 ? [] : await findDifferent(changes, signal);
      return { rows: count, suspects: [...different, ...refused], next };
    });
  }

  #findExtraRows({ after, until }: ScanPosition): Promise<ScannedPage> {
    const { run, sink } = this.#access;
    const query = { table: this.#shape.name, after, until, limit: KEYS_PER_PAGE };
    return run(async (_, signal) => {
      const read = (each: PageQuery) => sink.readKeys(each, signal);
      const keys = await read(query);
      const count = keys.length;
      const last = keys.at(-1);
      const next = await nextPosition({ side: sink, query, count, last, read }, signal);
      return { rows: 0, suspects: await this.#findAbsent(keys, signal), next };
    });
  }

  /** An open range ends at the last key that the target has now. */
  async *#findExtraRowsIn(
    target: KeyRanges,
    range: ScanPosition,
  ): AsyncGenerator<ScannedRows, void, undefined> {
    const { run, sink } = this.#access;
    const { name } = this.#shape;
    const until = range.until ?? (await run(async (_, signal) => sink.readLastKey?.(name, signal)));
    if (until === undefined) return;
    const read = (position: ScanPosition) =>
      run(async (_, signal): Promise<ScannedPage> => {
        const found = await target.readKeys(this.#rangeOf(position), KEYS_PER_PAGE, signal);
        const keys = found.map((key) => this.#rowOf(key));
        const next = keys.length < KEYS_PER_PAGE ? undefined : { after: keys.at(-1), until };
        return { rows: 0, suspects: await this.#findAbsent(keys, signal), next };
      });
    yield* this.#pages(read, { ...range, until });
  }

  async #findAbsent(keys: readonly Row[], signal: AbortSignal): Promise<readonly RowKey[]> {
    const rows = keys.map((key) => ({ table: this.#shape.name, key }));
    const absent = rows.length === 0 ? [] : await this.#access.source.findMissing(rows, signal);
    return absent.flatMap((change) => ('key' in change ? [change] : []));
  }

  #rangeOf({ after, until }: ScanPosition): KeyRange {
    const valuesOf = (key: Row): KeyTuple => this.#shape.key.map((name) => key[name] ?? null);
    return { after: after && valuesOf(after), last: until && valuesOf(until) };
  }

  #rowOf(values: KeyTuple): Row {
    return Object.fromEntries(this.#shape.key.map((name, at) => [name, values[at] ?? null]));
  }
}

function isRefusedQuery(error: unknown): boolean {
  return error instanceof CoxswainError && /^(22|42|0A)/.test(sqlStateOf(error.cause) ?? '');
}
