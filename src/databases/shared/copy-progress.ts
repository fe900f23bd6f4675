// How far the copies of whole tables have come. First, rows that the source no longer has are
// deleted from the target, because they may hold unique values that other rows need. Then all rows
// are copied. Changes are applied all the while, so a copy is never out of date.
import type { ScanPosition } from './bounded-scan.ts';

/** `deletes` is a `sweep` without a copy after it. */
export type CopyPhase = 'sweep' | 'rows' | 'deletes';

export interface CopyStep extends ScanPosition {
  readonly table: string;
  readonly phase: CopyPhase;
  /** The table's changes are being skipped. Its copy begins when that has ended. */
  readonly isSuspended?: true;
}

/** The tables that are not complete. */
export type CopyProgress = readonly CopyStep[];

export function readProgress(text: string | undefined): CopyProgress {
  return text === undefined ? [] : JSON.parse(text);
}

export function writeProgress(progress: CopyProgress): string {
  return JSON.stringify(progress);
}

/** Begins with these tables from the start, whatever was done of them before. */
export function beginCopies(
  progress: CopyProgress,
  tables: readonly string[],
  phase: CopyPhase,
): CopyProgress {
  const others = progress.filter(({ table }) => !tables.includes(table));
  return [...others, ...tables.map((table) => ({ table, phase }))];
}

/** Plans a copy of each suspended table, and lets those of all other tables begin. */
export function suspendCopies(progress: CopyProgress, tables: readonly string[]): CopyProgress {
  const others = progress.flatMap(({ isSuspended: _, ...step }) => {
    return tables.includes(step.table) ? [] : [step];
  });
  const waiting = tables.map((table): CopyStep => ({ table, phase: 'sweep', isSuspended: true }));
  return [...others, ...waiting];
}

/**
 * The next step. `order` has parents before their children: children are swept first, and parents
 * copied first. Undefined if everything is complete.
 */
export function nextStep(progress: CopyProgress, order: readonly string[]): CopyStep | undefined {
  const rank = ({ phase, table }: CopyStep) =>
    phase === 'rows' ? order.indexOf(table) : -1 - order.indexOf(table);
  return progress
    .filter(({ table }) => order.includes(table))
    .sort((one, other) => rank(one) - rank(other))[0];
}

/** `next` is the position after the page that was applied; undefined after the last page. */
export function advance(
  progress: CopyProgress,
  step: CopyStep,
  next: ScanPosition | undefined,
): CopyProgress {
  const { phase, table } = step;
  const others = progress.filter((each) => each.table !== table);
  if (next !== undefined) return [...others, { table, phase, ...next }];
  return phase === 'sweep' ? [...others, { table, phase: 'rows' }] : others;
}
