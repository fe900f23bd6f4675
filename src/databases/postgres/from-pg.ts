// Adapts a pool of the package `pg`. The driver would turn values into JavaScript's own types, and
// lose digits of numbers and times; here, every value stays the text that the server has sent.
import type { ColumnValue } from '../../contracts/index.ts';
import { invalidOption } from '../../host/index.ts';
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';
import type {
  SqlConnection,
  SqlCopy,
  SqlDatabase,
  SqlParameter,
  SqlResult,
} from '../shared/sql-database.ts';
import { copyOf } from './pg-copy.ts';

/** What `fromPg` needs from a `pg.Pool`. */
export interface PgPool {
  connect(): Promise<PgClient>;
  on(event: 'error', listener: (error: Error) => void): unknown;
  listenerCount(event: 'error'): number;
  readonly options?: {
    readonly host?: string | undefined;
    readonly port?: number | undefined;
    readonly database?: string | undefined;
    readonly connectionString?: string | undefined;
    readonly max?: number | undefined;
  };
}

/** What `fromPg` needs from a client of a `pg.Pool`. */
export interface PgClient {
  query(query: PgQuery): Promise<PgResult>;
  release(error?: Error | boolean): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'notification', listener: (notification: PgNotification) => void): unknown;
  on(event: 'end', listener: () => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
}

export interface PgNotification {
  readonly payload?: string | undefined;
}

export interface PgQuery {
  readonly text: string;
  readonly values?: unknown[];
  readonly rowMode: 'array';
  readonly types: { readonly getTypeParser: () => (value: string) => unknown };
}

export interface PgResult {
  readonly rows: readonly unknown[];
  readonly rowCount: number | null;
}

const AS_TEXT = { getTypeParser: () => (value: string) => value };
const ignore = () => undefined;

/**
 * Uses the connections of a `pg.Pool`, one at a time. The pool remains yours to close. If nobody
 * listens to its errors, a connection that breaks while it is idle no longer ends the process.
 */
export function fromPg(pool: PgPool): SqlDatabase {
  checkArgument('fromPg: pool', pool, withMethods('connect', 'on', 'listenerCount'));
  if (pool.listenerCount('error') === 0) pool.on('error', ignore);
  return {
    label: labelOf(pool),
    connect: async () => {
      const client = await pool.connect();
      if (typeof client?.release !== 'function') {
        throw invalidOption('fromPg: pool', pool, 'a pg.Pool; a pg.Client has one connection only');
      }
      return new PgConnection(client, pool.options?.max !== 1);
    },
  };
}

/** How messages name the database of a pool. */
export function labelOf({ options }: Pick<PgPool, 'options'>): string {
  const url = readUrl(options?.connectionString);
  const database =
    options?.database ?? url?.database ?? process.env['PGDATABASE'] ?? 'the default database';
  const host = options?.host ?? url?.host ?? process.env['PGHOST'];
  const port = options?.port ?? url?.port;
  if (host === undefined) return database;
  return `${database} at ${host}${port === undefined ? '' : `:${port}`}`;
}

interface UrlParts {
  readonly host: string | undefined;
  readonly port: string | undefined;
  readonly database: string | undefined;
}

/** The parts of a connection string that may be shown. It usually has a password as well. */
function readUrl(text: string | undefined): UrlParts | undefined {
  if (text === undefined || !URL.canParse(text)) return undefined;
  const { hostname, pathname, port } = new URL(text);
  const part = (each: string) => (each === '' ? undefined : each);
  return { host: part(hostname), port: part(port), database: part(pathname.slice(1)) };
}

class PgConnection implements SqlConnection {
  readonly #client: PgClient;
  /** It would keep the only connection of the pool. */
  readonly #mayListen: boolean;
  readonly copy: SqlCopy | undefined;
  #isReleased = false;
  #isListening = false;

  constructor(client: PgClient, mayListen: boolean) {
    this.#client = client;
    this.#mayListen = mayListen;
    this.copy = copyOf(client);
    // Without a listener, a connection that breaks between two queries would end the process.
    client.on('error', ignore);
  }

  async query(text: string, parameters?: readonly SqlParameter[]): Promise<SqlResult> {
    const values = parameters === undefined ? {} : { values: [...parameters] };
    const query: PgQuery = { text, rowMode: 'array', types: AS_TEXT, ...values };
    const answer: PgResult | readonly PgResult[] = await this.#client.query(query);
    const result = Array.isArray(answer) ? answer.at(-1) : answer;
    return {
      rows: result.rows as readonly (readonly ColumnValue[])[],
      count: result.rowCount ?? 0,
    };
  }

  async listen(
    channel: string,
    hear: (message: string) => void,
    lost: (error: Error) => void,
  ): Promise<void> {
    if (!this.#mayListen) throw new Error('the pool has no second connection; see its `max`');
    this.#isListening = true;
    this.#client.on('notification', ({ payload = '' }) => hear(payload));
    this.#client.on('error', lost);
    this.#client.on('end', () => lost(new Error('the connection has ended')));
    await this.query(`listen ${channel}`);
  }

  release(reason?: Error): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    // Whoever had it next would hear the notifications.
    const error = this.#isListening ? (reason ?? new Error('it has listened')) : reason;
    this.#client.release(error);
    if (error === undefined) this.#client.off('error', ignore);
  }
}
