// Follows the binary log over a connection of its own, and lets its caller wait for a position.
//
// While nobody waits, the log is read in bursts. Waking this process for each commit would take
// more CPU time than decoding, and slow down an application on the same host.
import type { Cancel, Clock } from '../../../contracts/index.ts';
import { Wakeup } from '../../../host/index.ts';
import type { BinlogPosition, LogPlace } from './log-server.ts';
import { LogTransactions } from './log-transactions.ts';
import { type LoggedTable, schemaOf } from './logged-keys.ts';
import type { WatchedTables } from './logged-statements.ts';
import { connectToLog, type LogConnection, type ReaderClass } from './zongji.ts';

export interface LogTailParts {
  readonly Reader: ReaderClass;
  /** The options of the pool. */
  readonly options: object;
  /** The value of `INSTANCE` on the server that the pool has reached. */
  readonly instance: string;
  readonly clock: Clock;
  readonly tables: readonly LoggedTable[];
  readonly watched: WatchedTables;
  /** A place, or the GTIDs to skip. */
  readonly start: LogPlace | string;
}

const TWO_SERVERS = 'the server was restarted, or the pool and the binary log reach two servers';
const BURST_MS = 5;
/** The server drops a reader that takes nothing for `net_write_timeout`, which is at least 1 s. */
const REST_MS = 200;
const SILENCE_MS = 15_000;
/** The heartbeats within that time have fewer bytes. */
const MAX_HEARTBEAT_BYTES = 1024;

export class BinlogTail {
  readonly transactions: LogTransactions;
  readonly #instance: string;
  readonly #clock: Clock;
  readonly #connection: LogConnection;
  /** The positions for which calls of `reach` wait. */
  readonly #wanted = new Map<Wakeup, BinlogPosition>();
  #failure: Error | undefined;
  /** When the present burst ends. */
  #restAtMs = 0;
  #cancelRest: Cancel | undefined;

  constructor({ clock, instance, options, Reader, start, tables, watched }: LogTailParts) {
    const byName = new Map(tables.map((table) => [table.name, table]));
    const transactions = new LogTransactions(byName, watched);
    this.transactions = transactions;
    this.#clock = clock;
    this.#instance = instance;
    this.#connection = connectToLog(Reader, {
      options,
      start,
      schema: watched.schema,
      tables: [...byName.keys()],
      // Hidden columns, such as those of an index on an expression, come last.
      describeColumn: (table, at) => byName.get(table)?.schemas[at] ?? schemaOf(undefined, at),
      onInstance: (own) => {
        if (own !== instance) this.#end(new Error(TWO_SERVERS));
      },
      onEvent: (event) => {
        if (this.#failure !== undefined) return;
        const nowMs = clock.now();
        transactions.add(event, nowMs);
        if (this.#wanted.size === 0 && nowMs >= this.#restAtMs) this.#rest();
        for (const [{ wake }, position] of this.#wanted) {
          if (transactions.reached >= position) wake();
        }
      },
      onUndecodable: ({ message }) => transactions.loseAll(`an event is unreadable: ${message}`),
      onEnd: (error) => this.#end(error),
    });
  }

  #rest(): void {
    this.#restAtMs = Number.POSITIVE_INFINITY;
    this.#connection.pause();
    this.#cancelRest = this.#clock.after(REST_MS, () => this.#beginBurst());
  }

  #beginBurst(): void {
    this.#cancelRest?.();
    this.#restAtMs = this.#clock.now() + BURST_MS;
    this.#connection.resume();
  }

  #end(error: Error): void {
    this.#failure ??= error;
    this.#cancelRest?.();
    for (const { wake } of this.#wanted.keys()) wake();
  }

  /** Behind one address, there may be several servers. */
  checkInstance(instance: unknown): void {
    if (instance !== this.#instance) throw new Error(TWO_SERVERS);
  }

  /** Resolves once all transactions up to `position` have been received. */
  async reach(position: BinlogPosition, signal: AbortSignal): Promise<void> {
    let [bytes, heardMs] = [this.#connection.bytesRead(), this.#clock.now()];
    for (;;) {
      signal.throwIfAborted();
      if (this.#failure !== undefined) throw this.#failure;
      if (this.transactions.reached >= position) return;
      const now = [this.#connection.bytesRead(), this.#clock.now()] as const;
      // A heartbeat is no progress: the server then has nothing more to send.
      if (now[0] > bytes + MAX_HEARTBEAT_BYTES) [bytes, heardMs] = now;
      if (now[1] - heardMs >= SILENCE_MS) throw new Error('the binary log has gone silent');
      const arrival = new Wakeup(this.#clock);
      this.#wanted.set(arrival, position);
      this.#beginBurst();
      await arrival.pause(SILENCE_MS, signal);
      this.#wanted.delete(arrival);
    }
  }

  close(): void {
    this.#end(new Error('the binary log has been closed'));
    this.#connection.close();
  }
}
