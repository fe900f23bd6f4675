// `sync.verify`: compares the source with the target while writes continue.
import type { RowKey, TableShape } from '../../contracts/index.ts';
import { BOOLEAN, FUNCTION, type Rules, wholeNumber } from '../../lib/check-arguments.ts';
import { SYNC_WAIT, type SyncWaitOptions } from '../pipeline/sync-requests.ts';
import { rowName } from '../shared/row-name.ts';
import { confirmRows, type RowDifference } from './confirm-rows.ts';
import { TableScan } from './scan-table.ts';
import type { StreamAccess } from './stream-access.ts';

/** Options for `TableSync.verify`. */
export interface VerifyOptions extends SyncWaitOptions {
  /** Default: all. */
  readonly tables?: readonly string[] | undefined;
  /** Whether rows that differ are written again, or deleted, by the stream. Default false. */
  readonly repair?: boolean | undefined;
  /**
   * How many rows are named. Without `repair`, the comparison ends when it has found more. Default
   * 1000.
   */
  readonly maxRows?: number | undefined;
  /**
   * Is called and awaited after each range of rows. If it fails, the call rejects with that error.
   */
  readonly onProgress?: ((progress: VerifyProgress) => unknown) | undefined;
}

/** The progress that `verify` reports to `onProgress`. */
export interface VerifyProgress {
  /** The table that is being compared. */
  readonly table: string;
  readonly tablesDone: number;
  readonly tables: number;
  /** How many of the source's rows have been compared, in all tables. */
  readonly rows: number;
  /** How many rows are known to differ so far. */
  readonly differences: number;
}

/** The result of `TableSync.verify`. */
export interface VerifyReport {
  /**
   * True if no row differed, none is rejected, and no table is omitted. It is false also if all
   * rows were repaired.
   */
  readonly equal: boolean;
  /** How many of the source's rows were compared. */
  readonly rows: number;
  /** Rows that only the source has. */
  readonly missing: readonly RowKey[];
  /** Rows that have other values in the target. */
  readonly mismatch: readonly RowKey[];
  /** Rows that only the target has. With `deletes: 'keep'`, they are not looked for. */
  readonly extra: readonly RowKey[];
  /** Whether more rows differ than the lists name. */
  readonly isTruncated: boolean;
  /** How many rows of these tables `rejected()` lists. */
  readonly rejected: number;
  /** With `tables: 'all'`, the tables that were skipped or are new, unless `tables` is given. */
  readonly omitted: readonly string[];
  /** How many rows were written again, and are equal now. */
  readonly repaired: number;
}

export const VERIFY_RULES: Rules = {
  ...SYNC_WAIT,
  tables: { accepted: 'a list of tables', accepts: (it) => Array.isArray(it) && it.length > 0 },
  repair: BOOLEAN,
  maxRows: wholeNumber(1),
  onProgress: FUNCTION,
};

/** Each confirmation waits for the stream, so suspects are collected first. */
const SUSPECTS_PER_ROUND = 1000;

export class TableVerification {
  readonly #access: StreamAccess;
  readonly #options: VerifyOptions;
  readonly #maxRows: number;
  readonly #named = new Map<string, RowDifference>();
  /** Rows that still differed after their repair. They may wait for the repair of another table. */
  #unrepaired: readonly RowKey[] = [];
  #differences = 0;
  #repaired = 0;
  #rows = 0;

  constructor(access: StreamAccess, options: VerifyOptions) {
    this.#access = access;
    this.#options = options;
    this.#maxRows = options.maxRows ?? 1000;
  }

  async run(): Promise<VerifyReport> {
    const access = this.#access;
    const { onProgress, repair, tables } = this.#options;
    await access.caughtUp();
    const isChosen = (name: string) => tables?.includes(name) ?? true;
    const shapes = (await access.run(async (session) => session.shapes)).filter(({ name }) =>
      isChosen(name),
    );
    const isOver = () => repair !== true && this.#differences > this.#maxRows;
    const progress = access.openProgress();
    let logged = 0;
    for (const [at, shape] of shapes.entries()) {
      const report = async (tablesDone: number) => {
        progress.count(shape.name, this.#rows - logged);
        logged = this.#rows;
        const open = shapes.slice(tablesDone).map(({ name }) => name);
        await progress.report(`verifying ${shape.name}`, open, access.signal);
        const counts = { rows: this.#rows, differences: this.#differences };
        return onProgress?.({ table: shape.name, tablesDone, tables: shapes.length, ...counts });
      };
      await this.#verifyTable(shape, () => report(at), isOver);
      if (isOver()) break;
      await report(at + 1);
    }
    this.#repaired +=
      this.#unrepaired.length - (await confirmRows(access, this.#unrepaired)).length;
    await access.caughtUp();
    const rejected = (await access.rejected()).filter(({ table }) => isChosen(table)).length;
    const all = tables === undefined ? access.all : undefined;
    const omitted = all === undefined ? [] : await access.run((_, each) => all.findOmitted(each));
    const named = (kind: RowDifference['kind']) =>
      [...this.#named.values()].flatMap(({ key, table, ...row }) => {
        return row.kind === kind ? [{ table, key }] : [];
      });
    return {
      equal: this.#differences === 0 && rejected === 0 && omitted.length === 0,
      rows: this.#rows,
      missing: named('missing'),
      mismatch: named('mismatch'),
      extra: named('extra'),
      isTruncated: this.#differences > this.#named.size,
      rejected,
      omitted,
      repaired: this.#repaired,
    };
  }

  async #verifyTable(
    shape: TableShape,
    report: () => unknown,
    isOver: () => boolean,
  ): Promise<void> {
    let suspects: RowKey[] = [];
    for await (const scanned of new TableScan(this.#access, shape).scan()) {
      this.#rows += scanned.rows;
      suspects.push(...scanned.suspects);
      if (suspects.length >= SUSPECTS_PER_ROUND) {
        await this.#settle(suspects);
        suspects = [];
      }
      await report();
      if (isOver()) return;
    }
    await this.#settle(suspects);
  }

  async #settle(suspects: readonly RowKey[]): Promise<void> {
    const confirmed = await confirmRows(this.#access, suspects);
    const rows = confirmed.filter((row) => !this.#named.has(rowName(row)));
    this.#differences += rows.length;
    for (const row of rows)
      if (this.#named.size < this.#maxRows) this.#named.set(rowName(row), row);
    if (this.#options.repair !== true || rows.length === 0) return;
    await this.#access.run((session, signal) => session.rewrite(rows, signal));
    const left = await confirmRows(this.#access, rows);
    this.#repaired += rows.length - left.length;
    this.#unrepaired = this.#unrepaired.concat(left);
  }
}
