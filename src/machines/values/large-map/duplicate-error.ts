// The error for an entry that breaks a unique index.
//
// Sessions store the replies of commands, and members of different releases compare them. So a
// reply has no field for the index, and the caller reads the name from the message. For the same
// reason, the wording of that message changes only with a version of the keys.
import { shownKey } from '../../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { type IndexDefinition, titleOfField } from './index-options.ts';
import { indexScope } from './index-scope.ts';

const MESSAGE =
  /^LargeMap: the index ("(?:[^"\\\p{Cc}]|\\["\\bfnrt]|\\u[\da-f]{4})*") is unique, /u;

/** Only the build of an index names the `other` entry, which its operator has to find. */
export function duplicateError(
  [name, fields]: IndexDefinition,
  key: string,
  other: string | undefined,
): CoxswainError {
  const isWhole = indexScope()?.supports('wholeIndexNames') !== false;
  const message =
    `LargeMap: the index ${isWhole ? JSON.stringify(name) : shownKey(name)} is unique, but the ` +
    `entry ${shownKey(key)} has the same ${fields.map(titleOfField).join(' and ')} as ` +
    (other === undefined ? 'another entry' : `the entry ${shownKey(other)}`);
  const details = { outcome: 'not-applied', uniqueIndex: name ?? undefined } as const;
  return new CoxswainError('ERR_CONDITION', message, details);
}

/** Returns the name of the index, if the code and the message are from `duplicateError`. */
export function uniqueIndexIn(code: unknown, message: string): string | undefined {
  const name = code === 'ERR_CONDITION' ? MESSAGE.exec(message)?.[1] : undefined;
  return name === undefined ? undefined : JSON.parse(name);
}
