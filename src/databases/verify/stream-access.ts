// The access to a running stream that `verify` and `cutOver` need.
import type {
  ChangeSink,
  ChangeSource,
  Clock,
  RejectedRow,
  TableShape,
} from '../../contracts/index.ts';
import type { ChangeObserver, StreamSession } from '../pipeline/stream-session.ts';
import type { DatabaseProbe, ProbedTable } from '../shared/database-probe.ts';
import type { RowProgress } from '../shared/row-progress.ts';
import type { AllTables, TableMapping } from '../shared/table-options.ts';

export type FindDifferent = NonNullable<ChangeSink['findDifferent']>;

/** Each call ends when the caller of `verify` or `cutOver` has given up. */
export interface StreamAccess {
  readonly source: ChangeSource;
  readonly sink: ChangeSink;
  readonly findDifferent: FindDifferent;
  readonly probes: Probes;
  readonly mappings: readonly TableMapping[];
  /** Undefined unless the option `tables` is `'all'`. */
  readonly all: AllTables | undefined;
  /** Whether rows that only the target has are left there. */
  readonly keepsExtraRows: boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /**
   * Runs `work` between two batches, under the stream's fencing token. After an error, it runs
   * again in the next session, so it must change nothing outside the databases before it has
   * succeeded.
   */
  run<T>(work: (session: StreamSession, signal: AbortSignal) => Promise<T>): Promise<T>;
  caughtUp(): Promise<void>;
  /** Ends the stream. Within `run`, no further batch is written. */
  end(): void;
  warn(message: string): void;
  /** The tables in which the source misses some or all changes. */
  blindTables(): readonly string[];
  /** Returns the log for a comparison that begins now. */
  openProgress(): RowProgress;
  rejected(): Promise<readonly RejectedRow[]>;
  /** Shows `observer` all changes that the stream reads while `work` runs. */
  observe<T>(observer: ChangeObserver, work: () => Promise<T>): Promise<T>;
}

export interface Probes {
  readonly source: DatabaseProbe | undefined;
  readonly target: DatabaseProbe | undefined;
}

/** A table's names in the source and in the target. Their columns are in the same order. */
export function bothSides(
  { columns, key, name }: TableShape,
  mappings: readonly TableMapping[],
): readonly [source: ProbedTable, target: ProbedTable] {
  const mapping = mappings.find((each) => each.name === name);
  const targetOf = (column: string) => mapping?.columns?.get(column) ?? column;
  const names = columns.map((column) => column.name);
  return [
    { name, columns: names, key, ...(mapping && { mapping }) },
    { name: mapping?.target ?? name, columns: names.map(targetOf), key: key.map(targetOf) },
  ];
}
