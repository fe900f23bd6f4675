// The call with which an operator corrects one value. It has the empty name, like the calls of the
// outbox, and a request as its input. Values in it are texts of typed JSON.
import { CoxswainError } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { libraryCommand, type MachineCall } from '../envelopes/envelopes.ts';
import { findTypeChange } from '../values/compare-values.ts';
import { isWellFormed } from '../values/slices/slice-writer.ts';
import { emptyStep, requireSteps, stepsOf, titleOfPath } from '../values/state-path.ts';
import { readTypedInput } from './typed-json-reader.ts';

/** @internal */
export interface ValueChange {
  readonly path: string;
  /** Undefined: the path must not exist. */
  readonly old?: string | undefined;
  /** Undefined: the path is deleted. */
  readonly value?: string | undefined;
  /** Identifies the item if the path has a position (`item-guard.ts`). */
  readonly guard?: string | undefined;
}

/** @internal */
export type PatchOrder = {
  readonly by: string;
  readonly reason: string;
  /** The version of the machine whose state the operator has seen. */
  readonly version?: number | undefined;
  /** The id that the latest patch must have, or 0. It makes a patch safe to send again. */
  readonly after?: number | undefined;
  /** Allows removing an object from one of several paths that lead to it. */
  readonly unshares?: boolean;
} & ({ readonly undo: number } | (ValueChange & { readonly changesType?: boolean }));

export type PatchRequest = {
  readonly type: 'patch';
  readonly by: string;
  readonly reason: string;
  readonly version: number;
  readonly after?: number;
} & ({ readonly undo: number } | ValueChange);

/** Every member parses and compares both values in one turn. */
export const MAX_VALUE_LENGTH: number = 128 * 1024;
/** That many characters can hold 40,000 objects, which would take over 200 ms. */
export const MAX_VALUE_PARTS = 4000;
const MAX_PATH_LENGTH = 8192;
const MAX_REASON_LENGTH = 1000;

/** A request may come from any proposer, and be anything. */
export function isPatchRequest(given: unknown): given is PatchRequest {
  if (!isPlainObject(given) || !Number.isSafeInteger(given['version'])) return false;
  const { after = 0, by, guard = '', old = '', path, reason, value = '' } = given;
  if (!Number.isSafeInteger(after)) return false;
  if (!isText(by, MAX_REASON_LENGTH) || !isText(reason, MAX_REASON_LENGTH)) return false;
  if ('undo' in given) return Number.isSafeInteger(given['undo']);
  if (!isText(guard, MAX_PATH_LENGTH)) return false;
  return isText(path, MAX_PATH_LENGTH) && [old, value].every((it) => isText(it, MAX_VALUE_LENGTH));
}

export function patchCallOf(request: PatchRequest): MachineCall {
  return libraryCommand(request);
}

/** The error for a patch that the operator may send again with an option. */
export function needsConsent(what: string, options: string): CoxswainError {
  const message = `${what}; to allow that, set ${options}`;
  return new CoxswainError('ERR_INVALID_INPUT', message, { outcome: 'not-applied' });
}

/** Checks all that does not depend on the state. Throws ERR_INVALID_OPTION, or a like error. */
export function patchRequestOf(order: PatchOrder, activeVersion: number): PatchRequest {
  const { after, by, reason, version = activeVersion } = order;
  if (!isText(reason, MAX_REASON_LENGTH) || reason.trim() === '') {
    throw invalidArgument(`a patch needs a reason of up to ${MAX_REASON_LENGTH} characters`);
  }
  const change = 'undo' in order ? { undo: order.undo } : checkChange(order);
  const request: PatchRequest = { type: 'patch', by, reason, version, ...change };
  return after === undefined ? request : { ...request, after };
}

function checkChange(change: ValueChange & { readonly changesType?: boolean }): ValueChange {
  const { changesType, guard, old, path, value } = change;
  if (!isText(path, MAX_PATH_LENGTH) || stepsOf(path).length === 0) {
    throw invalidArgument(
      `a patch needs the path of a value, of up to ${MAX_PATH_LENGTH} characters`,
    );
  }
  // An empty variable in a script must not turn `bookings/$ID` into all bookings, or `$ID/note`
  // into a new entry. Otherwise a path may begin with a slash, as a JSON Pointer does.
  if (path.endsWith('/') || (old === undefined && /^\/[^/]*$/.test(path))) throw emptyStep(path);
  requireSteps(path);
  if (guard !== undefined && !(isText(guard, MAX_PATH_LENGTH) && /^[\da-f]+$/.test(guard))) {
    throw invalidArgument('a guard is the hexadecimal text that comes with a read of the item');
  }
  if (old === undefined && value === undefined) {
    throw invalidArgument('a patch cannot delete a value that is new');
  }
  if ([old, value].some((text) => text !== undefined && text.length > MAX_VALUE_LENGTH)) {
    const message = `${titleOfPath(path)} has over ${MAX_VALUE_LENGTH} characters; patch a part`;
    throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
  }
  const at = stepsOf(path).join('/');
  const read = (text: string | undefined, isCompared: boolean) =>
    text === undefined ? text : readTypedInput(text, at, { maxParts: MAX_VALUE_PARTS, isCompared });
  const [before, after] = [read(old, true), read(value, false)];
  const isCompared = old !== undefined && value !== undefined && changesType !== true;
  const found = isCompared ? findTypeChange(before, after, at) : undefined;
  if (found === undefined) return { path: at, old, value, ...(guard !== undefined && { guard }) };
  const { from, to } = found;
  const what = `the patch changes the type of ${titleOfPath(found.path)} from ${from} to ${to}`;
  throw needsConsent(what, 'changeType or --change-type');
}

function isText(given: unknown, most: number): boolean {
  return typeof given === 'string' && given.length <= most && isWellFormed(given);
}
