// The two streams of two-way tables, handled as one.
import type { Clock, RejectedRow } from '../../contracts/index.ts';
import { withWaitOptions } from '../../host/index.ts';
import { SYNC_WAIT, type SyncWaitOptions } from '../pipeline/sync-requests.ts';
import { explainWait } from '../pipeline/sync-status.ts';
import type { SyncLeadership, TableSync } from '../pipeline/table-sync.ts';

/** A row that one of the two databases has not taken. */
export interface TwoWayRejectedRow extends RejectedRow {
  readonly rejectedBy: 'primary' | 'secondary';
}

/** A running replication of tables between two databases. `syncTwoWay` creates it. */
export class TwoWaySync implements AsyncDisposable {
  /** The stream from the primary, for `status`, `pause`, `copy`, `verify` and metrics. */
  readonly toSecondary: TableSync;
  /** The stream from the secondary. */
  readonly toPrimary: TableSync;
  readonly #streams: readonly TableSync[];
  readonly #clock: Clock;

  /** @internal */
  constructor(toSecondary: TableSync, toPrimary: TableSync, clock: Clock) {
    this.toSecondary = toSecondary;
    this.toPrimary = toPrimary;
    this.#streams = [toSecondary, toPrimary];
    this.#clock = clock;
  }

  /**
   * Runs both streams until the signal is aborted, or one of them stops. Pass it to `whileLeader`:
   * `node.whileLeader((leadership) => sync.run(leadership))`.
   */
  async run(leadership: SyncLeadership): Promise<void> {
    const failed = new AbortController();
    const signal = AbortSignal.any([leadership.signal, failed.signal]);
    const { fencingToken } = leadership;
    const both = { signal, ...(fencingToken !== undefined && { fencingToken }) };
    const run = (stream: TableSync) => stream.run(both).catch((error) => failed.abort(error));
    await Promise.all(this.#streams.map(run));
    failed.signal.throwIfAborted();
  }

  /**
   * Resolves when each database has everything that the other one had committed at the time of the
   * call, or a write that wins against it. Rejects with ERR_INCOMPLETE if rows are rejected.
   */
  caughtUp(options: SyncWaitOptions = {}): Promise<void> {
    const cause = () => {
      const [reason] = this.#streams.flatMap((stream) => explainWait(stream.status()) ?? []);
      return reason === undefined ? undefined : new Error(reason);
    };
    const limits = { clock: this.#clock, rules: SYNC_WAIT, cause };
    return withWaitOptions('sync.caughtUp', options, limits, async (signal) => {
      // The second round carries the rows that a stream has sent back in the first one.
      for (let round = 0; round < 2; round++) {
        await Promise.all(this.#streams.map((stream) => stream.drain(signal)));
      }
      // Both try their rejected rows again, even if one of them fails.
      const confirmations = this.#streams.map((stream) => stream.confirm(signal));
      await Promise.allSettled(confirmations);
      await Promise.all(confirmations);
    });
  }

  /** Returns the rows that either database has rejected, with their reasons. */
  async rejected(): Promise<readonly TwoWayRejectedRow[]> {
    const read = async (stream: TableSync, rejectedBy: TwoWayRejectedRow['rejectedBy']) =>
      (await stream.rejected()).map((row) => ({ ...row, rejectedBy }));
    const lists = [read(this.toPrimary, 'primary'), read(this.toSecondary, 'secondary')];
    return (await Promise.all(lists)).flat();
  }

  /** Ends the replication for good, and removes its triggers and versions from both databases. */
  async uninstall(): Promise<void> {
    await this.close();
    for (const stream of this.#streams) await stream.uninstall();
  }

  /** Ends the replication. It resumes from its cursors when it is started again. */
  async close(): Promise<void> {
    await Promise.all(this.#streams.map((stream) => stream.close()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
