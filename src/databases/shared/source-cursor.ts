// The checks of its cursor that every source makes.
import { CoxswainError } from '../../errors.ts';
import { changesLost, otherHistory } from './source-errors.ts';

/** Returns the cursor of a source, which has none before it is opened. */
export function openCursor<Cursor>(cursor: Cursor | undefined): Cursor {
  if (cursor !== undefined) return cursor;
  throw new CoxswainError('ERR_REJECTED', 'the stream has not been started');
}

/** Reads the cursor that the target has stored, if any. Throws ERR_COMPACTED for a foreign one. */
export function storedCursor<Cursor>(
  database: { readonly label: string },
  text: string | undefined,
  read: (text: string) => Cursor | undefined,
): Cursor | undefined {
  if (text === undefined) return undefined;
  const cursor = read(text);
  if (cursor === undefined) throw changesLost(database, otherHistory('another source wrote it'));
  return cursor;
}
