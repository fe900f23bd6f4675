// The checks of its cursor that every source makes.
import { CoxswainError } from '../../errors.ts';

/** A source cannot continue from its cursor, so the stream copies its tables again. */
export function changesLost({ label }: { readonly label: string }, reason: string): CoxswainError {
  const message = `${label}: changes since the last batch are lost: ${reason}`;
  return new CoxswainError('ERR_COMPACTED', message);
}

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
  if (cursor === undefined) throw changesLost(database, 'another source wrote it');
  return cursor;
}
