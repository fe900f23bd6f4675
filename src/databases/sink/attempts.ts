// Finds the rows that are to blame when a statement fails, and writes all others.
import type { Row } from '../../contracts/index.ts';
import type { RowRefusal, RowWriter, TableStep, WriteFault } from './dialect.ts';
import type { StoredColumn } from './schema.ts';
import { type DialectResult, type SinkWork, wait } from './work.ts';

/** With halves, a step whose rows are all refused would take twice as many statements as rows. */
const PARTS = 8;

export function divide<T>(items: readonly T[]): readonly (readonly T[])[] {
  const size = Math.ceil(items.length / PARTS);
  const starts = Array.from({ length: Math.ceil(items.length / size) }, (_, at) => at * size);
  return starts.map((start) => items.slice(start, start + size));
}

/** Whether the row may fit once other rows have been written. */
export function isWaiting({ fault }: { readonly fault: WriteFault }): boolean {
  return fault.kind === 'unique' || fault.kind === 'reference';
}

/** Steps for refused rows. Neighbours of the same table and type share a step. */
export function regroup<Column extends StoredColumn>(
  refusals: readonly Omit<RowRefusal<Column>, 'fault'>[],
): readonly TableStep<Column>[] {
  const steps: (TableStep<Column> & { rows: Row[] })[] = [];
  for (const { row, table, type } of refusals) {
    const last = steps.at(-1);
    if (last?.table === table && last.type === type) last.rows.push(row);
    else steps.push({ table, type, rows: [row] });
  }
  return steps;
}

/** The attempts of one transaction. Their number is limited by a multiple of its rows. */
export class Attempts<Column extends StoredColumn> {
  readonly writer: RowWriter<Column>;
  /** Whether all rows of a step that fails count as refused, without a search. */
  readonly isCoarse: boolean;
  readonly #blame: (error: unknown) => WriteFault | undefined;
  /** How many more rows may be tried again. */
  #budget: number;

  constructor(
    writer: RowWriter<Column>,
    blame: (error: unknown) => WriteFault | undefined,
    budget: number,
    isCoarse = false,
  ) {
    this.writer = writer;
    this.isCoarse = isCoarse;
    this.#blame = blame;
    this.#budget = budget;
  }

  /** Attempts with a budget of their own that treat each step as a whole. */
  coarse(): Attempts<Column> {
    return new Attempts(this.writer, this.#blame, this.#budget, true);
  }

  /** Whether so many rows may be tried again. If so, they are counted. */
  afford(rows: number): boolean {
    if (rows > this.#budget) return false;
    this.#budget -= rows;
    return true;
  }

  /** Returns the fault if `write` fails. Nothing of it remains then. */
  *attempt(write: () => DialectResult<void>): SinkWork<WriteFault | undefined> {
    function* work(): SinkWork<boolean> {
      yield* wait(write());
      return true;
    }
    try {
      yield* this.writer.atomically(work());
      return undefined;
    } catch (error) {
      const fault = this.#blame(error);
      if (fault === undefined) throw error;
      return fault;
    }
  }

  /** Tries each row once, in the order of the steps. */
  *writeOnce(steps: readonly TableStep<Column>[]): SinkWork<readonly RowRefusal<Column>[]> {
    const refusals: RowRefusal<Column>[] = [];
    for (const step of steps) yield* this.#writeStep(step, refusals);
    return refusals;
  }

  *#writeStep(step: TableStep<Column>, refusals: RowRefusal<Column>[]): SinkWork<void> {
    const { rows, table, type } = step;
    if (rows.length === 0) return;
    const fault = yield* this.attempt(() => this.writer.write(step));
    if (fault === undefined) return;
    const refused =
      rows.length === 1 || this.isCoarse
        ? rows.map((row) => ({ row, fault }))
        : yield* wait(this.writer.writeEach?.(step));
    if (refused !== undefined) {
      for (const each of refused) refusals.push({ ...each, table, type });
      return;
    }
    for (const part of divide(rows)) yield* this.#writeStep({ table, type, rows: part }, refusals);
  }

  /**
   * Tries rows that wait for others again, as long as some of them succeed. The direction
   * alternates, because each row of a shifted list waits for the next one.
   */
  *settle(first: readonly RowRefusal<Column>[]): SinkWork<readonly RowRefusal<Column>[]> {
    let refusals = first;
    for (let round = 1, isStalled = false; !isStalled; round++) {
      const waiting = refusals.filter(isWaiting);
      if (waiting.length === 0 || (round > 2 && !this.afford(waiting.length))) break;
      const isBackwards = round % 2 === 0;
      const left = yield* this.writeOnce(regroup(isBackwards ? waiting.toReversed() : waiting));
      isStalled = left.length === waiting.length;
      const others = refusals.filter((each) => !isWaiting(each));
      refusals = others.concat(isBackwards ? left.toReversed() : left);
    }
    return refusals;
  }
}
