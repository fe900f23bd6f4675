// Decides what `LargeMap.update` stores if its callback has written the same key through the map.
//
// The problem: the callback changes a copy, which is stored when it returns. A transfer to oneself
// credits the account in a second `update`, and the copy would then overwrite that credit.
//
// The rule: the callback's write or deletion stays. If the callback has also changed its copy to
// something else, neither value is right, so the entry is put back and `update` throws.
import { CoxswainError } from '../../../errors.ts';
import { encodeEntry } from './entry-codec.ts';

/** One call of `update` whose callback is running. */
export interface OpenUpdate {
  readonly key: string;
  /** The copy that the callback changes. */
  readonly draft: object;
  /** The call whose callback has made this one. */
  readonly outer: OpenUpdate | undefined;
  /** Is set at the first write to the key. */
  written: WrittenKey | undefined;
}

export interface WrittenKey {
  /** The value at the start of the call. */
  readonly original: unknown;
  /** True once a write has stored something else than the draft. */
  isIndependent: boolean;
}

export type UpdateEnd = 'store-draft' | 'keep-write' | 'conflict';

export function endOfUpdate(
  { draft, key }: OpenUpdate,
  { isIndependent, original }: WrittenKey,
  isDeleted: boolean,
): UpdateEnd {
  if (isDeleted) return 'keep-write';
  if (!isIndependent) return 'store-draft';
  return areEqual(key, draft, original) ? 'keep-write' : 'conflict';
}

/** While its callback runs, a draft may hold a value that cannot be saved. That equals nothing. */
export function areEqual(key: string, one: unknown, other: unknown): boolean {
  try {
    // The bytes of an entry are valid only until the next one is encoded.
    return Buffer.from(encodeEntry(key, one)).equals(encodeEntry(key, other));
  } catch (error) {
    if (error instanceof CoxswainError) return false;
    throw error;
  }
}
