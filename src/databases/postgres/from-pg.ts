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
import { withoutSetting } from '../shared/without-setting.ts';
import { copyOf } from './pg-copy.ts';

/** The part of a `pg.Pool` that `fromPg` uses. */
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

/** The part of a pooled `pg` client that `fromPg` uses. */
export interface PgClient {
  query(query: PgQuery): Promise<PgResult>;
  release(error?: Error | boolean): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'notification', listener: (notification: PgNotification) => void): unknown;
  on(event: 'end', listener: () => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
}

/** A notification, as a `pg` client emits it. */
export interface PgNotification {
  readonly payload?: string | undefined;
}

/** A query, as `fromPg` passes it to a `pg` client. */
export interface PgQuery {
  readonly text: string;
  readonly values?: unknown[];
  readonly rowMode: 'array';
  readonly types: { readonly getTypeParser: () => (value: string) => unknown };
}

/** The part of a `pg` result that `fromPg` uses. */
export interface PgResult {
  readonly rows: readonly unknown[];
  readonly rowCount: number | null;
}

const AS_TEXT = { getTypeParser: () => (value: string) => value };
const ignore = () => undefined;

/**
 * Adapts a `pg.Pool` for `syncTables`. The pool remains yours to close. If the pool has no error
 * listener, one is added, so that an idle connection that breaks does not end the process.
 *
 * ```js
 * const shop = fromPg(new pg.Pool({ database: 'shop' }));
 * ```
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
  /** False for a pool with one connection, which a listener would occupy. */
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
    const response: PgResult | readonly PgResult[] = await withoutSetting(
      this.#client,
      'binary',
      () => this.#client.query(query),
    );
    const result = Array.isArray(response) ? response.at(-1) : response;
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
    // The connection is closed, or its next user would receive the notifications.
    const error = this.#isListening ? (reason ?? new Error('it has listened')) : reason;
    this.#client.release(error);
    if (error === undefined) this.#client.off('error', ignore);
  }
}
