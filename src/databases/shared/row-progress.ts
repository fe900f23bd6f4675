// Logs how far a copy or a comparison of tables has come.
import type { DatabaseProbe } from './database-probe.ts';
import { ProgressLog, type ProgressParts } from './progress-log.ts';

export class RowProgress {
  readonly #log: ProgressLog;
  readonly #probe: DatabaseProbe | undefined;
  /** The rows so far, by table. */
  readonly #rows = new Map<string, number>();
  readonly #estimates = new Map<string, number | undefined>();

  constructor(
    parts: ProgressParts & { readonly stream: string },
    probe: DatabaseProbe | undefined,
  ) {
    this.#log = new ProgressLog(parts, { stream: parts.stream });
    this.#probe = probe;
  }

  count(table: string, rows: number): void {
    this.#rows.set(table, (this.#rows.get(table) ?? 0) + rows);
  }

  /** `open` are the tables that are not complete. They are only estimated once a line is due. */
  async report(work: string, open: readonly string[], signal: AbortSignal): Promise<void> {
    if (!this.#log.isDue || open.length === 0) return;
    const done = [...this.#rows.values()].reduce((sum, rows) => sum + rows, 0);
    let total = done;
    for (const table of open) {
      if (!this.#estimates.has(table)) {
        // The work itself reports what is wrong with a table.
        const estimate = await this.#probe?.estimateRows(table, signal).catch(() => undefined);
        this.#estimates.set(table, estimate);
      }
      total += Math.max(0, (this.#estimates.get(table) ?? 0) - (this.#rows.get(table) ?? 0));
    }
    const tables = open.length === 1 ? '1 table' : `${open.length} tables`;
    this.#log.report(`${work} (${tables} to go)`, done, total, 'rows');
  }
}
