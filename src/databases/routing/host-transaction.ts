// Runs the application's work in a transaction, on a connection from its own driver, and reports
// whether the transaction was committed.
import { CoxswainError } from '../../errors.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import type { PgClient, PgQuery, PgResult } from '../postgres/from-pg.ts';
import { sqlStateOf } from '../shared/database-error.ts';

/**
 * A `pg.Pool`. Its `connect` has two signatures, and TypeScript only infers the type of its clients
 * if both are declared here.
 */
export interface HostPool<Client extends PgClient> {
  connect(): Promise<Client>;
  connect(callback: (...results: never[]) => void): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
  listenerCount(event: 'error'): number;
  readonly options?: {
    readonly host?: string | undefined;
    readonly port?: number | undefined;
    readonly database?: string | undefined;
  };
}

/** The application's work within one transaction. It must not commit or roll back. */
export type HostWork<Client extends PgClient, T> = (client: Client) => Promise<T>;

const AS_TEXT: PgQuery['types'] = { getTypeParser: () => (value) => value };

/** Runs statements without parameters, and returns the result of each. */
export async function runStatements(
  client: PgClient,
  text: string,
): Promise<readonly (PgResult & { readonly command?: string })[]> {
  const query: PgQuery = { text, rowMode: 'array', types: AS_TEXT };
  const results: PgResult | readonly PgResult[] = await client.query(query);
  return Array.isArray(results) ? results : [results as PgResult];
}

/**
 * Commits, and then runs `after`, whose row is returned. `label` names the database. Rejects with
 * the outcome `not-applied` if nothing was written, and with `unknown` if that cannot be known.
 */
export async function commit(
  client: PgClient,
  label: string,
  after: string,
): Promise<readonly unknown[]> {
  const results = await runStatements(client, `commit; ${after}`).catch((error: unknown) => {
    throw new CoxswainError('ERR_DATABASE', `${label}: not committed: ${reasonOf(error)}`, {
      outcome: isRefusal(error) ? 'not-applied' : 'unknown',
      retryable: /^40(?!003)/.test(sqlStateOf(error) ?? ''),
      cause: error,
    });
  });
  // PostgreSQL responds with ROLLBACK if a statement has failed and the work ignored the error.
  if (results[0]?.command === 'ROLLBACK') {
    const message = 'nothing was written, because a statement has failed and its error was ignored';
    throw new CoxswainError('ERR_DATABASE', `${label}: ${message}`, { outcome: 'not-applied' });
  }
  return results[1]?.rows[0] as readonly unknown[];
}

/**
 * Whether the server has definitely refused the commit. A server that shuts down may have committed
 * although it reports an error.
 */
function isRefusal(error: unknown): boolean {
  return /^(2|40(?!003)|42|44|P0)/.test(sqlStateOf(error) ?? '');
}
