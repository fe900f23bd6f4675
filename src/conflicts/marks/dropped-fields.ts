// Finds the fields that a version may have lost at a site which does not merge by marks. Such a
// version includes the local one, so it replaces it without a conflict, and would do so in silence.
import type { Version } from '../../versions/index.ts';
import { mayHaveFields } from '../../versions/internal.ts';
import { Comparer, isItems } from '../json.ts';
import { doubtsAfter } from './derive-marks.ts';
import {
  isDoubted,
  type MarkedObject,
  type MarkedPart,
  marksIn,
  NEWS,
  newsOfMark,
} from './field-marks.ts';
import { Guesses, type PartPath } from './guesses.ts';

/** False if `droppedFields` would find none. It parses nothing. @internal */
export function mayDropFields(local: Version, remote: Version): boolean {
  if (!mayHaveFields(local) || !mayHaveFields(remote)) return false;
  // A key that only one site has written has never been in a conflict.
  if (Object.keys(remote.stamp.ctx).length === 1) return false;
  // Older doubts do not matter if the other version was made from this one, field by field.
  return isDoubted(local.stamp.dot, doubtsAfter(local, remote));
}

/**
 * Returns JSON Pointers to the parts of `loser` that `winner` lacks, or has with another value,
 * although no writer is known to have seen them.
 *
 * @internal
 */
export function droppedFields(loser: MarkedObject, winner: MarkedObject): readonly string[] {
  const guesses = new Guesses();
  const comparer = new Comparer();
  const visit = (own: MarkedPart, other: MarkedPart | undefined, parent: PartPath): void => {
    if (own.fields !== undefined && other?.fields !== undefined) {
      const isItem = isItems(own.value);
      for (const [name, part] of own.fields) {
        visit(part, other.fields.get(name), { name, parent, isItem });
      }
      return;
    }
    if (!marksIn(own).some((mark) => newsOfMark(mark, winner) === NEWS.doubted)) return;
    if (!comparer.isEqual(own.value, other?.value)) guesses.add(parent);
  };
  visit(loser.root, winner.root, undefined);
  return guesses.pointers;
}
