// Says what a target lacks although the stream has applied every change.
import type { RejectedRow } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { textStart } from '../../lib/clip.ts';

/** A longer list is not read for a message: `caughtUp` may be called after each write. */
const MAX_READ = 1000;

export function pointToRejected(count: number): string {
  return `${rowsAreRejected(count)}; see rejected()`;
}

function rowsAreRejected(count: number): string {
  return count === 1 ? '1 row is rejected' : `${count} rows are rejected`;
}

/** Returns undefined if there are no rows. */
export function describeRejected(rows: readonly RejectedRow[]): string | undefined {
  const [first] = rows;
  if (first === undefined) return undefined;
  const row = `${first.table} ${textStart(JSON.stringify(first.key), 200)}`;
  return `${rowsAreRejected(rows.length)}; rejected() begins with ${row}: ${first.message}`;
}

export async function refuseRejectedRows(
  count: number,
  read: () => Promise<readonly RejectedRow[]>,
): Promise<void> {
  if (count === 0) return;
  const text = count > MAX_READ ? pointToRejected(count) : describeRejected(await read());
  if (text !== undefined) throw new CoxswainError('ERR_INCOMPLETE', `sync.caughtUp: ${text}`);
}

export function refuseOmittedTables(tables: readonly string[]): void {
  if (tables.length === 0) return;
  const fact = `the source has tables that are not replicated: ${tables.join(', ')}`;
  const cause = 'They are new, or status().skipped has the reason';
  const remedy = 'start the stream again once they can be taken, or name them in the option except';
  throw new CoxswainError('ERR_INCOMPLETE', `sync.caughtUp: ${fact}. ${cause}; ${remedy}`);
}
