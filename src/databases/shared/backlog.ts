// Lets the changes of other tables overtake a long backlog.
//
// Change records are read in their order, so an update of millions of rows would delay every other
// table until it has been replicated. During such a backlog, a source also looks at its newest
// records. Their rows are sent again when their turn comes, which does no harm: a change carries
// the present row.

/** How many of the newest records a source looks at. */
export const NEWEST_RECORDS = 500;
/** A backlog of fewer batches is over within moments. */
const MIN_BATCHES = 10;

export class Backlog {
  #batches = 0;
  #sent: ReadonlySet<string> = new Set();

  /** Counts a batch. Returns true if other tables should overtake. */
  isLongAfter(isComplete: boolean): boolean {
    this.#batches = isComplete ? 0 : this.#batches + 1;
    return this.#batches >= MIN_BATCHES;
  }

  /**
   * Those of the newest records that have not overtaken before, and are not from the tables of the
   * batch. A record begins with its id and its table.
   */
  overtaking<Record extends readonly unknown[]>(
    newest: readonly Record[],
    busyTables: ReadonlySet<unknown>,
  ): readonly Record[] {
    const others = newest.filter(([, table]) => !busyTables.has(table));
    const fresh = others.filter(([id]) => !this.#sent.has(String(id)));
    this.#sent = new Set(others.map(([id]) => String(id)));
    return fresh;
  }
}
