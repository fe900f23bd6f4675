// Wakes the stream by PostgreSQL's LISTEN/NOTIFY when a transaction has changed a table. A
// notification only says that there is something to read. If it is lost, polling finds the changes
// a moment later.
import { randomUUID } from 'node:crypto';
import type { Clock, Logger } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { pause, whenAborted } from '../../../host/index.ts';
import { reasonOf } from '../../../lib/error-helpers.ts';
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { withConnection } from '../../shared/transaction.ts';
import { CHANNEL } from './trigger-ddl.ts';

export interface ChangeListenerParts {
  readonly database: SqlDatabase;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY = { firstMs: 1000, maxMs: 60_000 };

export class ChangeListener {
  readonly #parts: ChangeListenerParts;
  /** Ends the connection that listens; undefined if none does. */
  #end: ((reason: Error) => void) | undefined;
  /** The probe that was sent to this listener and has not arrived yet. */
  #awaited: string | undefined;
  #failures = 0;
  #lastReason = '';

  constructor(parts: ChangeListenerParts) {
    this.#parts = parts;
  }

  /** Calls `wake` for each transaction, until `signal` is aborted. It occupies a connection. */
  async run(wake: () => void, signal: AbortSignal): Promise<void> {
    const { clock, database } = this.#parts;
    while (!signal.aborted) {
      try {
        await withConnection(database, signal, (each) => this.#listen(each, wake, signal));
      } catch (error) {
        if (!signal.aborted) this.#warn(reasonOf(error));
      }
      const delayMs = retryDelayMs(++this.#failures, RETRY, Math.random());
      await pause(clock, delayMs, signal);
    }
  }

  /** Never resolves: a connection that listens must not be used by others. */
  async #listen(connection: SqlConnection, wake: () => void, signal: AbortSignal): Promise<never> {
    if (connection.listen === undefined) throw new Error('this driver does not pass them on');
    const ended = new Promise<never>((_, reject) => {
      this.#end = reject;
    });
    ended.catch(() => undefined);
    const leave = whenAborted(signal, () => this.#end?.(signal.reason));
    try {
      const hear = (text: string) => {
        if (text !== '' && text === this.#awaited) this.#recognise();
        else wake();
      };
      await connection.listen(CHANNEL, hear, (error) => this.#end?.(error));
      // Changes may have been made while no connection was listening.
      wake();
      return await ended;
    } finally {
      leave();
      this.#end = undefined;
      this.#awaited = undefined;
    }
  }

  #recognise(): void {
    this.#awaited = undefined;
    this.#failures = 0;
    this.#lastReason = '';
  }

  /**
   * Sends a message to this listener over another connection, as writers do. If the last one has
   * not arrived, the connection is dead, or a pooler between the two does not pass it on.
   */
  async probe(other: SqlConnection): Promise<void> {
    if (this.#end === undefined) return;
    if (this.#awaited !== undefined) {
      const reason = 'the last one has not arrived; a pooler must keep sessions for `listen`';
      this.#end(new CoxswainError('ERR_DATABASE', reason, { retryable: true }));
      return;
    }
    const message = randomUUID();
    this.#awaited = message;
    await other.query('select pg_notify($1, $2)', [CHANNEL, message]);
  }

  #warn(reason: string): void {
    if (reason === this.#lastReason) return;
    this.#lastReason = reason;
    const { database, logger } = this.#parts;
    const effect = 'changes are found by polling, as without `notify`';
    logger.warn({}, `no notifications from ${database.label}, so ${effect}: ${reason}`);
  }
}
