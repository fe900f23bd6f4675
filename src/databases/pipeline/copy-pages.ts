// Reads the pages of copies and sweeps, and chooses their sizes.
//
// A high-water mark keeps a scan from chasing rows that are appended. But rows may also be inserted
// before the mark, as under a key of a tenant and a number. A scan only passes these if it is
// faster than their writers. So each page of a busy table is longer by the number of rows that were
// written to it since the last page, and these do not count against `maxRowsPerSecond`.
import type {
  Batch,
  ChangeSink,
  ChangeSource,
  PageQuery,
  TableShape,
} from '../../contracts/index.ts';
import { lastKeyOf, nextPosition, type ScanPosition } from '../shared/bounded-scan.ts';
import type { RowConverter } from '../shared/converters.ts';
import type { CopyStep } from '../shared/copy-progress.ts';
import { type CopiedPage, type PackedBatch, unpackChanges } from '../shared/packed-rows.ts';
import { PageSize } from '../shared/page-size.ts';
import type { CopyPace } from './copy-pace.ts';

export interface CopyPagesParts {
  readonly source: ChangeSource;
  readonly sink: ChangeSink;
  readonly pace: CopyPace;
  /** Reads pages in the form that the sink takes fastest; undefined if there is no such form. */
  readonly copies: CopyReader | undefined;
}

export interface CopyReader {
  /** Resolves with undefined if pages have to be read from the source as usual. */
  readCopied(query: PageQuery, signal: AbortSignal): Promise<CopiedPage | undefined>;
}

export type RowsToWrite = Pick<Batch, 'changes'> & PackedBatch;

export interface CopyPage {
  readonly rows: RowsToWrite;
  /** How many rows count against `maxRowsPerSecond`. */
  readonly count: number;
  /** Undefined after the last page. */
  readonly next: ScanPosition | undefined;
}

const SWEPT_AT_ONCE = 1000;
/** The most keys by which a page of a sweep grows to keep ahead of the writers. */
const MAX_LEAD = 20_000;

/** The last page, and what was written to its table since. */
interface PageTrail {
  readonly table: string;
  readonly rows: number;
  puts: number;
  /** The latest batch with such rows. */
  batch: RowsToWrite | undefined;
}

export class CopyPages {
  readonly #parts: CopyPagesParts;
  readonly #converter: RowConverter;
  readonly #shapes: readonly TableShape[];
  readonly #size = new PageSize();
  /** Such rows are not parsed, and the reader drops those that exceed its limit in bytes. */
  readonly #copiedSize = new PageSize({
    maxRows: 50_000,
    maxBytes: 4 * 1024 * 1024,
    firstGrowth: 25,
  });
  /** The table whose rows both page sizes were learned from. */
  #copied = '';
  #trail: PageTrail | undefined;

  constructor(parts: CopyPagesParts, converter: RowConverter, shapes: readonly TableShape[]) {
    this.#parts = parts;
    this.#converter = converter;
    this.#shapes = shapes;
  }

  /** Call it with each batch of changes. */
  observe(batch: RowsToWrite): void {
    const trail = this.#trail;
    if (trail === undefined) return;
    const { changes, packed } = putsIn(batch, trail.table);
    const puts = packed.reduce((sum, { count }) => sum + count, changes.length);
    trail.puts += puts;
    if (puts > 0) trail.batch = batch;
  }

  async read(step: CopyStep, signal: AbortSignal): Promise<CopyPage> {
    const { after, phase, table, until } = step;
    const lead = await this.#findLead(step, signal);
    const query = { table, after, until, limit: this.#parts.pace.maxRows + lead };
    const page =
      phase === 'rows'
        ? await this.#readRows(query, signal)
        : await this.#sweep(atMost(query, SWEPT_AT_ONCE + Math.min(lead, MAX_LEAD)), signal);
    this.#trail = page.next && { table, rows: page.count - lead, puts: 0, batch: undefined };
    return { ...page, count: Math.max(0, page.count - lead) };
  }

  /** Returns the number of rows that the next page needs to keep ahead of the writers. */
  async #findLead({ phase, table, until }: CopyStep, signal: AbortSignal): Promise<number> {
    const { pace, source } = this.#parts;
    const trail = this.#trail;
    if (trail?.table !== table || trail.batch === undefined) return 0;
    if (2 * trail.puts <= trail.rows) return 0;
    if (phase !== 'rows' || until === undefined || pace.maxRows === Infinity) return trail.puts;
    // Rows after the mark are no reason to exceed the limit. One of them stands for the batch.
    const { changes, packed } = putsIn(trail.batch, table);
    const key = this.#shapes.find(({ name }) => name === table)?.key ?? [];
    const puts = changes.concat(packed.flatMap((each) => unpackChanges(key, each)));
    const after = lastKeyOf(puts.slice(0, 1 + Math.floor(Math.random() * puts.length)));
    const later = await source.readPage({ table, after, until, limit: 1 }, signal);
    return later.length === 0 ? 0 : trail.puts;
  }

  async #sweep(query: PageQuery, signal: AbortSignal): Promise<CopyPage> {
    const { sink, source } = this.#parts;
    const read = (each: PageQuery) => sink.readKeys(each, signal);
    const keys = await read(query);
    const count = keys.length;
    const next = await nextPosition({ side: sink, query, count, last: keys.at(-1), read }, signal);
    const rows = keys.map((key) => ({ table: query.table, key }));
    const changes = count === 0 ? [] : await source.findMissing(rows, signal);
    return { rows: { changes }, count, next };
  }

  async #readRows(wanted: PageQuery, signal: AbortSignal): Promise<CopyPage> {
    const { copies, source } = this.#parts;
    const { table } = wanted;
    if (table !== this.#copied) for (const size of [this.#size, this.#copiedSize]) size.reset();
    this.#copied = table;
    const scan = { side: source, read: (each: PageQuery) => source.readPage(each, signal) };
    const reader = this.#converter.has(table) ? undefined : copies;
    const copiedQuery = atMost(wanted, this.#copiedSize.rows);
    const page = await reader?.readCopied(copiedQuery, signal);
    if (page !== undefined) {
      const { last, rows } = page;
      const { count } = rows;
      this.#copiedSize.learnBytes(count, rows.lines.length);
      const next = await nextPosition({ ...scan, query: copiedQuery, count, last }, signal);
      return { rows: { changes: [], copied: count === 0 ? undefined : rows }, count, next };
    }
    const query = atMost(wanted, this.#size.rows);
    const changes = await scan.read(query);
    this.#size.learn(changes);
    const count = changes.length;
    const last = lastKeyOf(changes);
    const next = await nextPosition({ ...scan, query, count, last }, signal);
    return { rows: { changes }, count, next };
  }
}

function putsIn({ changes, packed = [] }: RowsToWrite, name: string) {
  const isPut = (rows: { readonly table: string; readonly type: string }) =>
    rows.table === name && rows.type === 'put';
  return { changes: changes.filter(isPut), packed: packed.filter(isPut) };
}

function atMost(query: PageQuery, rows: number): PageQuery {
  return { ...query, limit: Math.min(query.limit, rows) };
}
