// Plans the writes and deletes for a batch of changed rows, and lists the rows that map to no key.
import type { Change, RowKey } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { rowName } from '../shared/row-name.ts';
import type { TableMap } from './table-map.ts';

export interface PlannedWrite {
  readonly row: RowKey;
  readonly namespace: string;
  readonly key: string;
  /** Undefined: the key is deleted. */
  readonly content: Uint8Array | undefined;
}

export interface UnmappableRow extends RowKey {
  readonly code: string;
  readonly message: string;
}

export interface KeyPlan {
  /** The truncated tables. They lose all keys except those in `writes`. */
  readonly emptied: readonly TableMap[];
  /** At most one for each key. */
  readonly writes: readonly PlannedWrite[];
  readonly refused: readonly UnmappableRow[];
}

/** The limit of a `KvMachine`. */
const MAX_BYTES = 4 * 1024 * 1024;

export function planWrites(tables: readonly TableMap[], changes: readonly Change[]): KeyPlan {
  const emptied: TableMap[] = [];
  const writes: PlannedWrite[] = [];
  const refused: UnmappableRow[] = [];
  for (const table of tables) {
    // By key, because a deleted row may be named in several ways: 1.5 and 1.50.
    const last = new Map<string, PlannedWrite>();
    const bad = new Map<string, UnmappableRow>();
    for (const change of changes) {
      if (change.table !== table.table) continue;
      if (change.type === 'truncate') {
        last.clear();
        bad.clear();
        if (!emptied.includes(table)) emptied.push(table);
        continue;
      }
      const planned = planWrite(table, change);
      if (planned !== undefined && 'code' in planned) bad.set(rowName(change), planned);
      else bad.delete(rowName(change));
      if (planned !== undefined && 'content' in planned) last.set(planned.key, planned);
    }
    writes.push(...last.values());
    refused.push(...bad.values());
  }
  return { emptied, writes, refused };
}

/** Undefined for the deletion of a row that cannot have had a key. */
function planWrite(
  table: TableMap,
  change: Exclude<Change, { readonly type: 'truncate' }>,
): PlannedWrite | UnmappableRow | undefined {
  const row: RowKey = { table: change.table, key: change.key };
  try {
    const { namespace } = table;
    const key = table.keyOf(change.key);
    const content = change.type === 'put' ? table.contentOf(change.row) : undefined;
    if (content === undefined || content.length <= MAX_BYTES) {
      return { row, namespace, key, content };
    }
    const message = `${change.table}: a value has at most ${MAX_BYTES} bytes, not`;
    return { ...row, code: 'ERR_COMMAND_TOO_LARGE', message: `${message} ${content.length}` };
  } catch (error) {
    if (!(error instanceof CoxswainError)) throw error;
    const { code, message } = error;
    return change.type === 'put' ? { ...row, code, message } : undefined;
  }
}
