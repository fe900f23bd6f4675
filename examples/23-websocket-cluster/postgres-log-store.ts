// A LogStore in a schema of a PostgreSQL database. Each write is one transaction.
//
// Give each member a server of its own, and never fail over to an asynchronous standby, which may
// lack confirmed writes. A lost connection stops the member: restart its process.
import {
  CoxswainError,
  type LogEntry,
  type LogPosition,
  type LogStore,
  type LogWrite,
  type StoredLog,
} from 'coxswain';
import pg from 'pg';

const TABLES = `
  create table if not exists head (
    meta bytea, term bigint not null, voted_for text, commit bigint not null,
    base_index bigint not null, base_term bigint not null);
  create table if not exists entries (
    index bigint primary key, term bigint not null, time_ms float8 not null,
    kind text not null, body bytea not null);
  insert into head select null, 0, null, 0, 0, 0 where not exists (select from head)`;

/** Without the last `order by`, this works until the server reuses the space of deleted rows. */
const READ = `
  select index, term, time_ms as "timeMs", kind, body
  from (select *, sum(length(body)) over (order by index) as bytes
        from entries where index >= $1 and index < $2) as counted
  where bytes <= $3 or index = $1
  order by index`;

const INSERT = `insert into entries
  select * from unnest($1::bigint[], $2::bigint[], $3::float8[], $4::text[], $5::bytea[])`;

/** Otherwise each read of a long replay would add up the lengths of all later entries. */
const MAX_READ_ENTRIES = 10_000;
const LOCK_NOT_AVAILABLE = '55P03';

export class PostgresLogStore implements LogStore {
  // Deleted rows stay in the server's files and in its WAL, so this store does not claim `erases`.
  readonly supports = { durable: true, repair: false };
  readonly #client: pg.Client;
  /** The calls share one connection, so they run one after another. */
  #queue: Promise<unknown> = Promise.resolve();
  #fault: unknown;
  #closed: Promise<void> | undefined;
  #base = 0;
  #last = 0;

  /** Creates the schema if it is missing. An advisory lock keeps a second process out. */
  static async open(url: string, schema: string): Promise<PostgresLogStore> {
    if (Buffer.byteLength(schema) > 63) throw failed(`PostgreSQL would shorten the name ${schema}`);
    const client = new pg.Client({ connectionString: url, connectionTimeoutMillis: 10_000 });
    const store = new PostgresLogStore(client);
    const name = pg.escapeIdentifier(schema);
    try {
      await client.connect();
      // The server may need a moment to notice that the last owner was killed.
      await client.query(`set lock_timeout = '1s'; set synchronous_commit = on`);
      await client.query('select pg_advisory_lock(hashtextextended($1, 0))', [schema]);
      await client.query(`reset lock_timeout; create schema if not exists ${name}`);
      await client.query(`set search_path = ${name}; ${TABLES}`);
      return store;
    } catch (cause) {
      await store.close();
      if ((cause as pg.DatabaseError).code !== LOCK_NOT_AVAILABLE) throw failed(cause);
      throw new CoxswainError('ERR_STORE_LOCKED', `another process uses the schema ${name}`);
    }
  }

  private constructor(client: pg.Client) {
    this.#client = client;
    // The driver would return these as text.
    client.setTypeParser(pg.types.builtins.INT8, Number);
    client.on('error', (error) => {
      this.#fault ??= error;
    });
  }

  load(): Promise<StoredLog> {
    return this.#inTurn(async () => {
      const [head] = (await this.#client.query('select * from head')).rows;
      const { rows } = await this.#client.query(
        'select index, term, time_ms, kind, length(body) as size from entries order by index',
      );
      const base: LogPosition = { index: head.base_index, term: head.base_term };
      const { index, term, time_ms: lastTimeMs = 0 } = rows.at(-1) ?? base;
      if (index !== base.index + rows.length) {
        throw new CoxswainError('ERR_STORE_CORRUPT', 'the table of entries has a gap');
      }
      [this.#base, this.#last] = [base.index, index];
      const firsts = rows.filter((row, at) => row.term !== rows[at - 1]?.term);
      return {
        meta: head.meta ?? undefined,
        hardState: { term: head.term, votedFor: head.voted_for ?? undefined, commit: head.commit },
        base,
        last: { index, term },
        lastTimeMs,
        runs: firsts.map((row) => ({ from: row.index, term: row.term })),
        sizes: rows.map((row) => row.size),
        configIndexes: rows.filter((row) => row.kind === 'members').map((row) => row.index),
      };
    });
  }

  write(batch: LogWrite): Promise<void> {
    return this.#inTurn(async () => {
      try {
        await this.#client.query('begin');
        await this.#writeHead(batch);
        await this.#writeEntries(batch);
        await this.#client.query('commit');
      } catch (error) {
        // Nobody knows whether a failed commit has taken effect. `close` rolls anything else back.
        this.#fault ??= error;
        throw this.#fault;
      }
    });
  }

  read(from: number, until: number, maxBytes: number): Promise<readonly LogEntry[]> {
    return this.#inTurn(async () => {
      if (from <= this.#base) throw new CoxswainError('ERR_COMPACTED', `${from} is compacted`);
      if (until > this.#last + 1) throw failed(`the log ends before entry ${until - 1}`);
      const end = Math.min(until, from + MAX_READ_ENTRIES);
      return (await this.#client.query(READ, [from, end, maxBytes])).rows;
    });
  }

  close(): Promise<void> {
    this.#closed ??= this.#queue.then(() => this.#client.end());
    return this.#closed;
  }

  async #writeHead({ hardState, meta }: LogWrite): Promise<void> {
    if (meta !== undefined) await this.#client.query('update head set meta = $1', [bufferOf(meta)]);
    if (hardState === undefined) return;
    const values = [hardState.term, hardState.votedFor, hardState.commit];
    await this.#client.query('update head set term = $1, voted_for = $2, commit = $3', values);
  }

  /** Applies the fields in the order that `LogWrite` prescribes. */
  async #writeEntries({ compactTo = 0, entries = [], reset, truncateFrom }: LogWrite) {
    const query = (text: string, ...values: unknown[]) => this.#client.query(text, values);
    if (reset !== undefined) {
      await query('delete from entries');
      await query('update head set base_index = $1, base_term = $2', reset.index, reset.term);
      [this.#base, this.#last] = [reset.index, reset.index];
    }
    if (truncateFrom !== undefined) {
      await query('delete from entries where index >= $1', truncateFrom);
      this.#last = Math.min(this.#last, truncateFrom - 1);
    }
    if (entries.some(({ index }, at) => index !== this.#last + 1 + at)) {
      throw failed('the write would leave a gap in the log');
    }
    if (entries.length > 0) {
      const fields = ['index', 'term', 'timeMs', 'kind'] as const;
      const columns = fields.map((field) => entries.map((entry) => entry[field]));
      await query(
        INSERT,
        ...columns,
        entries.map(({ body }) => bufferOf(body)),
      );
      this.#last += entries.length;
    }
    if (compactTo > this.#last) throw failed('compactTo is beyond the end of the log');
    if (compactTo <= this.#base) return;
    const term = '(select term from entries where index = $1)';
    await query(`update head set base_index = $1, base_term = ${term}`, compactTo);
    await query('delete from entries where index <= $1', compactTo);
    this.#base = compactTo;
  }

  async #inTurn<T>(call: () => Promise<T>): Promise<T> {
    if (this.#closed !== undefined) throw failed('the log is closed');
    const result = this.#queue.then(() => (this.#fault ? Promise.reject(this.#fault) : call()));
    this.#queue = result.catch(() => undefined);
    return result.catch((cause) => Promise.reject(failed(cause)));
  }
}

/** The bytes are usually a view of a longer buffer. */
function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function failed(cause: unknown): CoxswainError {
  if (cause instanceof CoxswainError) return cause;
  return new CoxswainError('ERR_STORE_FAILED', `the log in PostgreSQL: ${cause}`, { cause });
}
