// Separates rows that differ from rows that were only in flight. A row differs if the target still
// has something else after it has caught up, and the source's row has not changed meanwhile.
//
// Two equal reads of the source's row prove nothing: it may have changed, and changed back. So the
// stream is watched instead, until it has caught up once more after the comparison.
import type { Change, RowKey } from '../../contracts/index.ts';
import type { StreamSession } from '../pipeline/stream-session.ts';
import { rowName } from '../shared/row-name.ts';
import type { StreamAccess } from './stream-access.ts';

export interface RowDifference extends RowKey {
  readonly kind: 'missing' | 'mismatch' | 'extra';
}

/** A row that changes during each round was also written by the stream each time. */
const MAX_ROUNDS = 3;
const KEYS_PER_READ = 200;

export async function confirmRows(
  access: StreamAccess,
  suspects: readonly RowKey[],
): Promise<readonly RowDifference[]> {
  const confirmed: RowDifference[] = [];
  let open = suspects;
  for (let round = 0; round < MAX_ROUNDS && open.length > 0; round++) {
    const keys = open;
    const changed = new Set<string>();
    const watch = (changes: readonly Change[]) => {
      for (const change of changes) changed.add('key' in change ? rowName(change) : change.table);
    };
    const found = await access.observe(watch, async () => {
      await access.caughtUp();
      const differences = await compareAll(access, keys);
      if (differences.length > 0) await access.caughtUp();
      return differences;
    });
    const hasChanged = (row: RowKey) => changed.has(rowName(row)) || changed.has(row.table);
    const steady = found.filter((row) => !hasChanged(row));
    // The stream may spell a key in another way than the target, so these are also looked at again.
    const again = new Set((await compareAll(access, steady)).map(rowName));
    confirmed.push(...steady.filter((row) => again.has(rowName(row))));
    open = found.filter(hasChanged);
  }
  return confirmed;
}

async function compareAll(
  access: StreamAccess,
  keys: readonly RowKey[],
): Promise<readonly RowDifference[]> {
  const differences: RowDifference[] = [];
  for (let at = 0; at < keys.length; at += KEYS_PER_READ) {
    const part = keys.slice(at, at + KEYS_PER_READ);
    differences.push(
      ...(await access.run((session, signal) => compare(access, session, part, signal))),
    );
  }
  return differences;
}

async function compare(
  { findDifferent, keepsExtraRows, source }: StreamAccess,
  session: StreamSession,
  keys: readonly RowKey[],
  signal: AbortSignal,
): Promise<readonly RowDifference[]> {
  const rows = await source.readRows(keys, signal);
  const gone = new Set(rows.flatMap((row) => (row.type === 'delete' ? [rowName(row)] : [])));
  const { changes, refused } = session.converter.convert(rows);
  const different = [...(await findDifferent(changes, signal)), ...refused];
  if (different.length === 0) return [];
  // A delete would change the target exactly if it has the row.
  const deletes = different.map(({ key, table }): Change => ({ type: 'delete', table, key }));
  const present = new Set((await findDifferent(deletes, signal)).map(rowName));
  return different.flatMap(({ key, table }): RowDifference[] => {
    const name = rowName({ key, table });
    if (gone.has(name)) return keepsExtraRows ? [] : [{ table, key, kind: 'extra' }];
    return [{ table, key, kind: present.has(name) ? 'mismatch' : 'missing' }];
  });
}
