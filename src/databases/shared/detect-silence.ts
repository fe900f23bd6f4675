// Gives up connections that are dead without an error, as when a firewall has forgotten them.
//
// A plain timeout would also end statements that are only slow, such as the deletion of a large
// table, and they would never succeed. So when an answer is overdue, the server is asked over
// another connection whether it is running the statement. Unless it says so, the connection is
// closed. That can be wrong, on a slow line or with a pool of one connection, so each time the
// timeout doubles.
import type { Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { withDeadline } from '../../host/index.ts';
import {
  isMysqlDatabase,
  type SqlConnection,
  type SqlCopy,
  type SqlDatabase,
} from './sql-database.ts';
import { withConnection } from './transaction.ts';

const ANSWER_MS = 15_000;
const MAX_ANSWER_MS = 600_000;
const INQUIRY_MS = 5000;
/** The timeout returns to its first value when no answer has been overdue for this long. */
const CALM_MS = 600_000;
/** These are never slow, so their silence is no reason for more patience. */
const INSTANT = /^(begin|start transaction|set transaction)(?!.*commit$)/s;

/**
 * A login sees its own sessions, but not after `set role`. So the query first undoes that, for its
 * own transaction; `lateral` and `offset` fix the order. The server only keeps the start of a long
 * statement. A session that waits for its client is the other end of a silent connection.
 */
const RUNNING_IN_POSTGRES = `
  select from set_config('role', 'none', true) as own (role), lateral (
    select from pg_stat_activity
    where own.role is not null and usename = session_user and datname = current_database()
      and pid <> pg_backend_pid() and wait_event_type is distinct from 'Client'
      and (state = 'disabled' or state = 'active' and starts_with($1, query)) offset 0) running`;
/** While a trigger runs, the list has the trigger's statement, so only the duration is compared. */
const RUNNING_IN_MYSQL = `
  select 1 from information_schema.processlist
  where user = substring_index(user(), '@', 1) and db = database()
    and command in ('Query', 'Execute') and time >= ${ANSWER_MS / 2000}`;
const MAX_COMPARED_LENGTH = 100_000;

export interface SilenceParts {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Returns the same database, whose calls reject with ERR_TIMEOUT if a connection goes silent. */
export function detectSilence(database: SqlDatabase, parts: SilenceParts): SqlDatabase {
  const detector = new SilenceDetector(database, parts);
  const { dialect, driver, label } = database;
  return { dialect, driver, label, connect: (signal) => detector.connect(signal) };
}

class SilenceDetector {
  readonly #database: SqlDatabase;
  readonly #parts: SilenceParts;
  #raised: { readonly timeoutMs: number; readonly untilMs: number } | undefined;

  constructor(database: SqlDatabase, parts: SilenceParts) {
    this.#database = database;
    this.#parts = parts;
  }

  #timeoutMs(): number {
    if (this.#raised && this.#parts.clock.now() >= this.#raised.untilMs) this.#raised = undefined;
    return this.#raised?.timeoutMs ?? ANSWER_MS;
  }

  #raise(wantedMs: number): void {
    const timeoutMs = Math.min(wantedMs, MAX_ANSWER_MS);
    this.#raised = { timeoutMs, untilMs: this.#parts.clock.now() + timeoutMs + CALM_MS };
  }

  #timeout(problem: string): CoxswainError {
    const message = `${this.#database.label}: ${problem}`;
    return new CoxswainError('ERR_TIMEOUT', message, { retryable: true });
  }

  connect(signal: AbortSignal | undefined): Promise<SqlConnection> {
    // A server may have to be woken first.
    const ms = 2 * this.#timeoutMs();
    const late = () => {
      const causes = 'the server does not respond, or all connections of the pool are in use';
      return this.#timeout(`no connection within ${ms / 1000} seconds; ${causes}`);
    };
    return withDeadline({ clock: this.#parts.clock, ms, late, signal }, async (ended) => {
      const connection = await this.#database.connect(ended);
      if (ended.aborted) connection.release();
      return this.#watch(connection);
    });
  }

  #watch(connection: SqlConnection): SqlConnection {
    const { copy, listen } = connection;
    let silence: CoxswainError | undefined;
    const run = <T>(text: string, start: () => Promise<T>) =>
      new Promise<T>((resolve, reject) => {
        if (silence !== undefined) throw silence;
        const answer = start();
        const stop = this.#awaitAnswer(text, (error) => {
          silence = error;
          reject(error);
          connection.release(error);
        });
        answer.finally(stop).then(resolve, reject);
      });
    const watchedCopy: SqlCopy | undefined = copy && {
      read: (text, maxBytes) => run(text, () => copy.read(text, maxBytes)),
      write: (text, lines) => run(text, () => copy.write(text, lines)),
    };
    return {
      copy: watchedCopy,
      query: (text, parameters) => run(text, () => connection.query(text, parameters)),
      ...(listen && { listen: (...all) => run('listen', () => listen.apply(connection, all)) }),
      release: (error) => {
        if (silence === undefined) connection.release(error);
      },
    };
  }

  /** Calls `giveUp` if the answer seems lost. Call the result when the answer has arrived. */
  #awaitAnswer(text: string, giveUp: (error: CoxswainError) => void): () => void {
    const { clock, logger } = this.#parts;
    const timeoutMs = this.#timeoutMs();
    let inquiry: AbortController | undefined;
    const inquire = async (rounds: number) => {
      inquiry ??= new AbortController();
      const isInstant = INSTANT.test(text);
      const isRunning = await this.#isRunning(text, inquiry.signal);
      if (!isInstant) this.#raise(timeoutMs * (isRunning || inquiry.signal.aborted ? 1 : 2));
      if (inquiry.signal.aborted) return;
      const duration = `${(rounds * timeoutMs) / 1000} seconds`;
      if (!isRunning) {
        return giveUp(this.#timeout(`a connection was silent for ${duration}, and was closed`));
      }
      const fact = `a statement has been running for ${duration}, and may be waiting for a lock`;
      if (rounds === 1) logger.warn({}, `${this.#database.label}: ${fact}`);
      cancel = clock.after(timeoutMs, () => void inquire(rounds + 1));
    };
    let cancel = clock.after(timeoutMs, () => void inquire(1));
    return () => {
      cancel();
      inquiry?.abort();
    };
  }

  /** Resolves with false if the server cannot be asked. The caller then reports the silence. */
  #isRunning(text: string, signal: AbortSignal): Promise<boolean> {
    const database = this.#database;
    const ask = (connection: SqlConnection) =>
      isMysqlDatabase(database)
        ? connection.query(RUNNING_IN_MYSQL)
        : connection.query(RUNNING_IN_POSTGRES, [text.slice(0, MAX_COMPARED_LENGTH)]);
    const late = () => this.#timeout('a second connection is silent as well');
    const deadline = { clock: this.#parts.clock, ms: INQUIRY_MS, late, signal };
    return withDeadline(deadline, (ended) => withConnection(database, ended, ask)).then(
      ({ rows }) => rows.length > 0,
      () => false,
    );
  }
}
