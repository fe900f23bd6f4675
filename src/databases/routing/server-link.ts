// One server of a `ReadWriteRouter`. It acquires connections from the server's pool, and learns
// from each whether the server is currently a primary or a standby.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { asError, reasonOf } from '../../lib/error-helpers.ts';
import { labelOf, type PgClient } from '../postgres/from-pg.ts';
import { READ_STATE, readState, type ServerState } from '../postgres/wal-position.ts';
import { commit, type HostPool, type HostWork, runStatements } from './host-transaction.ts';

/** After a failure, a server is only used as a last resort for this long. */
const REST_MS = 2000;

/** Identifies the replication cluster, and the server within it. */
const READ_IDENTITY = `
  select system_identifier::text, extract(epoch from pg_postmaster_start_time())::text
  from pg_control_system()`;

export interface FoundServer {
  readonly state: ServerState;
  /** The system identifier, which a primary shares with its standbys. */
  readonly system: string;
  /** When the server was started. */
  readonly startedAt: string;
}

export interface CommittedWork<T> {
  readonly value: T;
  readonly askedAt: number;
  readonly state: ServerState;
}

const ignore = () => undefined;

export class ServerLink<Client extends PgClient> {
  readonly label: string;
  readonly #pool: HostPool<Client>;
  readonly #clock: Clock;
  readonly #answerMs: number;
  #restUntil = Number.NEGATIVE_INFINITY;
  #inUse = 0;

  constructor(pool: HostPool<Client>, clock: Clock, answerMs: number) {
    this.#pool = pool;
    this.#clock = clock;
    this.#answerMs = answerMs;
    this.label = labelOf(pool);
    if (pool.listenerCount('error') === 0) pool.on('error', ignore);
  }

  get isResting(): boolean {
    return this.#clock.now() < this.#restUntil;
  }

  /**
   * Begins a read-only transaction. It uses `read committed`, because a snapshot for the whole
   * transaction may be older than the state that is returned.
   */
  async beginReading(
    isPatient: boolean,
  ): Promise<{ readonly client: Client; readonly state: ServerState }> {
    const begin = `begin isolation level read committed read only; ${READ_STATE}`;
    const { client, rows } = await this.#query(begin, isPatient);
    return { client, state: readState(rows[1] ?? []) };
  }

  /**
   * Begins a transaction in which the host can still choose the isolation level. Resolves with
   * undefined if the server refuses writes.
   */
  async beginWriting(): Promise<Client | undefined> {
    const { client, rows } = await this.#query('begin; show transaction_read_only', true);
    if (rows[1]?.[0] === 'off') return client;
    await this.undo(client);
    return undefined;
  }

  async find(): Promise<FoundServer> {
    const { client, rows } = await this.#query(`${READ_STATE}; ${READ_IDENTITY}`, false);
    this.release(client);
    const [state = [], [system, startedAt] = []] = rows;
    return { state: readState(state), system: String(system), startedAt: String(startedAt) };
  }

  /**
   * Runs `work` in the open transaction, and commits. `askedAt` is the time just before the commit.
   * If `work` rejects, nothing is written, and its error is passed on.
   */
  async commit<T>(client: Client, work: HostWork<Client, T>): Promise<CommittedWork<T>> {
    let value: T;
    try {
      value = await work(client);
    } catch (error) {
      await this.undo(client);
      throw error;
    }
    const askedAt = this.#clock.now();
    try {
      const row = await commit(client, this.label, READ_STATE);
      this.release(client);
      return { value, askedAt, state: readState(row) };
    } catch (error) {
      this.release(client, toError(error));
      throw error;
    }
  }

  /** Rolls back and releases the connection. Resolves with false if the connection was lost. */
  async undo(client: Client): Promise<boolean> {
    const lost = await runStatements(client, 'rollback').then(ignore, toError);
    this.release(client, lost);
    return lost === undefined;
  }

  /** After an error, the connection is closed. */
  release(client: Client, error?: Error): void {
    this.#inUse--;
    client.release(error);
    if (error === undefined) client.off('error', ignore);
  }

  /** Returns the first row of each statement. */
  async #query(
    text: string,
    isPatient: boolean,
  ): Promise<{ readonly client: Client; readonly rows: readonly (readonly unknown[])[] }> {
    try {
      const client = await this.#connect(isPatient);
      this.#inUse++;
      // Without a listener, a connection that breaks between two queries would end the process.
      client.on('error', ignore);
      try {
        const response = this.#within(runStatements(client, text), () => true);
        return { client, rows: (await response).map(({ rows }) => rows[0] as readonly unknown[]) };
      } catch (error) {
        this.release(client, toError(error));
        throw error;
      }
    } catch (error) {
      this.#restUntil = this.#clock.now() + REST_MS;
      throw new Error(`${this.label}: ${reasonOf(error)}`, { cause: error });
    }
  }

  /** With `isPatient`, the timeout does not apply while all connections of the pool are in use. */
  async #connect(isPatient: boolean): Promise<Client> {
    const connecting = this.#pool.connect();
    return this.#within(connecting, () => {
      if (isPatient && this.#inUse > 0) return false;
      connecting.then((late) => late.release(), ignore);
      return true;
    });
  }

  /** `giveUp` is called each time the timeout expires, and decides whether to reject. */
  #within<T>(response: Promise<T>, giveUp: () => boolean): Promise<T> {
    return new Promise((resolve, reject) => {
      let cancel: Cancel = ignore;
      const begin = () => {
        cancel = this.#clock.after(this.#answerMs, () => {
          if (giveUp()) reject(new Error(`no response within ${this.#answerMs} ms`));
          else begin();
        });
      };
      begin();
      response.finally(() => cancel()).then(resolve, reject);
    });
  }
}

function toError(error: unknown): Error {
  return asError(error);
}
