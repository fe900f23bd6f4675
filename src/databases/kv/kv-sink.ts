// Writes changed rows into replicated keys. The source's cursor is a key as well, and is written in
// the same transactions. Each transaction is a compare-and-set on the stream's claim and on the
// cursor. So a replaced writer is fenced off, and a batch whose response was lost is not applied
// twice.
import type {
  Batch,
  Change,
  ChangeSink,
  PageQuery,
  RejectedRow,
  Row,
  RowKey,
  SourceDescription,
  StreamPosition,
  TableShape,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type KvProposer, proposeWrites } from '../../kv/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  type Rules,
  withMethods,
} from '../../lib/check-arguments.ts';
import { beginCopies, readProgress, writeProgress } from '../shared/copy-progress.ts';
import { fitsColumn } from './column-value.ts';
import { hasSameKeyForm } from './key-text.ts';
import { CURSOR, KeyWriter, MAX_WRITES, type RowWrite, type StreamCursor } from './key-writer.ts';
import { type PlannedWrite, planWrites } from './plan-writes.ts';
import { RefusedRows, readRefused, removeRefused } from './refused-rows.ts';
import { AUTHOR, moved, StreamClaim } from './stream-claim.ts';
import { StreamMetadata } from './stream-metadata.ts';
import { TABLE_MAPS, type TableMap } from './table-map.ts';

/** Options for `KvSink`. */
export interface KvSinkOptions {
  /** A node whose state machine is a `KvMachine`, or a `FileVersionStore`. */
  readonly proposer: KvProposer;
  /** One result of `tableMap` for each table. */
  readonly tables: readonly TableMap[];
  /**
   * Accepts a smaller fencing token than before. Pass true once when the keys have moved to a new
   * cluster. Default false.
   */
  readonly takeOver?: boolean | undefined;
}

const PROPOSER = withMethods('propose', 'read');
const RULES: Rules = { proposer: PROPOSER, tables: TABLE_MAPS, takeOver: BOOLEAN };
const PAGE = 1000;

interface OpenedKvStream {
  readonly metadata: StreamMetadata;
  readonly claim: StreamClaim;
  readonly refused: RefusedRows;
  readonly writer: KeyWriter;
}

/**
 * Writes the rows of tables into replicated keys. Pass it to `syncTables` as `to`.
 *
 * ```js
 * const to = new KvSink({ proposer: node, tables: [orders] });
 * const sync = await syncTables({ from: fromPg(pool), to, tables: ['orders'] });
 * ```
 */
export class KvSink implements ChangeSink {
  readonly supports: { readonly transactionRows: number; readonly refusedRows: boolean } = {
    transactionRows: MAX_WRITES,
    refusedRows: true,
  };
  readonly #options: KvSinkOptions;
  #opened: OpenedKvStream | undefined;

  constructor(options: KvSinkOptions) {
    checkOptions('new KvSink', options, RULES);
    checkArgument('new KvSink: proposer', options.proposer, PROPOSER);
    checkArgument('new KvSink: tables', options.tables, TABLE_MAPS);
    this.#options = options;
  }

  /** @internal */
  async prepare({ tables }: SourceDescription): Promise<readonly string[]> {
    for (const shape of tables) checkTable(shape, this.#mapOf(shape.name));
    return tables.map(({ name }) => name);
  }

  #mapOf(name: string): TableMap | undefined {
    return this.#options.tables.find(({ table }) => table === name);
  }

  /** @internal */
  async open(
    stream: string,
    token: number | undefined,
    signal: AbortSignal,
  ): Promise<StreamPosition> {
    const { proposer, tables, takeOver = false } = this.#options;
    const metadata = new StreamMetadata(proposer, stream);
    const claim = await StreamClaim.make(proposer, metadata, { token, takeOver }, signal);
    // The claim is ours now, so no other process can move the cursor.
    const { revision, value: stored } = await metadata.read<StreamCursor>(CURSOR, signal);
    const refused = new RefusedRows(metadata, await readRefused(metadata, signal));
    const layouts = Object.fromEntries(tables.map((map) => [map.table, map.layout]));
    // Keys that were written with other columns have to be written again.
    const changed = Object.keys(layouts).filter((name) => {
      const before = stored?.layouts[name];
      return before !== undefined && before !== layouts[name];
    });
    const progress =
      changed.length === 0
        ? stored?.progress
        : writeProgress(beginCopies(readProgress(stored?.progress), changed, 'rows'));
    const cursor = stored?.cursor;
    const writer = new KeyWriter(
      { proposer, metadata, claim, refused },
      { cursor, progress, layouts },
      revision,
    );
    this.#opened = { metadata, claim, refused, writer };
    return { fencingToken: claim.fence, cursor, progress, rejected: refused.count };
  }

  /** @internal */
  namespaceOf(table: string): string | undefined {
    return this.#mapOf(table)?.namespace;
  }

  /** @internal */
  async apply(batch: Batch, signal: AbortSignal): Promise<number> {
    const { changes, from, progress, refused: unconverted = [], to } = batch;
    if (this.#opened === undefined) {
      throw new CoxswainError('ERR_INVARIANT', 'the sink is used before it is open');
    }
    const { claim, metadata, refused, writer } = this.#opened;
    // After this, a local read has everything that was written for the stream.
    await claim.confirm(signal);
    if (writer.cursor.cursor !== from) throw moved(metadata);
    const plan = planWrites(this.#options.tables, changes);
    const kept = new Set(plan.writes.map(({ key, namespace }) => `${namespace}/${key}`));
    for (const map of plan.emptied) await this.#empty(map, writer, kept, signal);
    const needed = await this.#findNeeded(plan.writes, signal);
    const rejectionWrites = refused
      .update(changes, [...plan.refused, ...unconverted])
      .map((write) => ({ write }));
    const next = { ...writer.cursor, cursor: to, progress };
    await writer.write([...rejectionWrites, ...needed], next, signal);
    return refused.count;
  }

  /** @internal */
  async findDifferent(changes: readonly Change[], signal: AbortSignal): Promise<readonly RowKey[]> {
    const { refused, writes } = planWrites(this.#options.tables, changes);
    // The member may be a follower. After this, a local read has all that the stream has written.
    await this.#opened?.claim.confirm(signal);
    const isNeeded = await Promise.all(writes.map((each) => this.#findNeeded([each], signal)));
    const rows = writes.filter((_, at) => isNeeded[at]?.length === 1).map(({ row }) => row);
    return [...rows, ...refused].map(({ key, table }) => ({ table, key }));
  }

  /** Skips writes that would change nothing, so that they wake no watcher and add no history. */
  async #findNeeded(
    writes: readonly PlannedWrite[],
    signal: AbortSignal,
  ): Promise<readonly RowWrite[]> {
    const { proposer } = this.#options;
    const needed = writes.map(async (planned): Promise<readonly RowWrite[]> => {
      const { content, key, namespace } = planned;
      const query = { type: 'get', namespace, key } as const;
      const { versions } = await proposer.read(query, { consistency: 'local', signal });
      const present = versions[0]?.content;
      if (content === undefined) {
        return present === undefined ? [] : [{ write: { namespace, key, delete: true } }];
      }
      if (present !== undefined && Buffer.compare(present, content) === 0) return [];
      const write = { namespace, key, content, contentType: 'application/json' };
      return [{ write, planned }];
    });
    return (await Promise.all(needed)).flat();
  }

  /** Deletes all keys of a table except those in `kept`. */
  async #empty(
    { namespace }: TableMap,
    writer: KeyWriter,
    kept: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<void> {
    let after: { readonly after?: string } = {};
    for (let more = true; more;) {
      const query = { type: 'list', namespace, prefix: '', limit: PAGE, ...after } as const;
      const page = await this.#options.proposer.read(query, { signal });
      const gone = page.versions.filter(({ key }) => !kept.has(`${namespace}/${key}`));
      const deletes = gone.map(({ key }) => ({ write: { namespace, key, delete: true } }));
      if (deletes.length > 0) await writer.write(deletes, writer.cursor, signal);
      after = { after: page.versions.at(-1)?.key ?? '' };
      more = page.more;
    }
  }

  /** @internal */
  async readKeys({ after, limit, table }: PageQuery, signal: AbortSignal): Promise<readonly Row[]> {
    const map = this.#mapOf(table);
    if (map === undefined) return [];
    let place = after === undefined ? {} : { after: map.keyOf(after) };
    for (;;) {
      const { namespace } = map;
      const query = { type: 'list', namespace, prefix: '', limit, ...place } as const;
      const { more, versions } = await this.#options.proposer.read(query, { signal });
      const rows = versions.flatMap(({ key }) => {
        const row = map.findKeyRow(key);
        return row === undefined ? [] : [row];
      });
      if (rows.length > 0 || !more) return rows;
      place = { after: versions.at(-1)?.key ?? '' };
    }
  }

  /** @internal */
  readRejected(stream: string, signal: AbortSignal): Promise<readonly RejectedRow[]> {
    return readRefused(new StreamMetadata(this.#options.proposer, stream), signal);
  }

  /** @internal */
  async readCursor(stream: string, signal: AbortSignal): Promise<string | undefined> {
    const metadata = new StreamMetadata(this.#options.proposer, stream);
    return (await metadata.read<StreamCursor>(CURSOR, signal)).value?.cursor;
  }

  /** @internal */
  async forget(stream: string, signal: AbortSignal): Promise<string | undefined> {
    const { proposer } = this.#options;
    const metadata = new StreamMetadata(proposer, stream);
    const claim = await StreamClaim.make(
      proposer,
      metadata,
      { token: undefined, takeOver: true },
      signal,
    );
    const { revision, value } = await metadata.read<StreamCursor>(CURSOR, signal);
    const rows = await readRefused(metadata, signal);
    const cursor = revision === 0 ? [] : [metadata.remove(CURSOR)];
    const writes = [...rows.map((row) => removeRefused(metadata, row)), ...cursor, claim.removal];
    const command = { writes, conditions: [claim.condition], by: AUTHOR };
    await proposeWrites(proposer, command, { signal });
    return value?.cursor;
  }
}

function checkTable({ columns, key, name }: TableShape, map: TableMap | undefined): void {
  const refuse = (reason: string) =>
    new CoxswainError('ERR_SCHEMA', `tableMap of ${name}: ${reason}`);
  if (map === undefined) throw refuse('it is missing among the tables of the KvSink');
  if ([...map.key].sort().join('\0') !== [...key].sort().join('\0')) {
    throw refuse(`the primary key is ${key.join(', ')}, not ${map.key.join(', ')}`);
  }
  for (const [column, type] of map.columns) {
    const found = columns.find((each) => each.name === column);
    if (found === undefined) throw refuse(`the table has no column ${column}`);
    if (!fitsColumn(type, found.type)) {
      throw refuse(`the column ${column} is ${found.type}, not ${type}; write that, or text`);
    }
    if (!key.includes(column) || hasSameKeyForm(type, found.type)) continue;
    throw refuse(`the column ${column} of the key is ${found.type}, not ${type}`);
  }
}
