// Classifies PostgreSQL's errors by their SQLSTATE: caused by a row, by a table, or transient.
// https://www.postgresql.org/docs/current/errcodes-appendix.html

import { reasonOf } from '../../lib/error-helpers.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import type { WriteFault } from '../sink/dialect.ts';

/** Errors of the connection, the transaction or the server, and those of Node.js, such as EPIPE. */
const TRANSIENT = /^(08|25|28|3B|3D|40|53|57|58|72|F0|XX|55P03|55006|E[A-Z]{4})/;

export function faultOf(code: string, message: string): WriteFault {
  if (code === '23505' || code === '23P01') return { kind: 'unique', code, message };
  if (code === '23503' || code === '23001') return { kind: 'reference', code, message };
  return { kind: /^(21|22|23|44|54|P0)/.test(code) ? 'value' : 'table', code, message };
}

export function blamePostgres(error: unknown): WriteFault | undefined {
  const code = sqlStateOf(error);
  return code === undefined || TRANSIENT.test(code) ? undefined : faultOf(code, reasonOf(error));
}
