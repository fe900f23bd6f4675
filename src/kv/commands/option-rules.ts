// The rules for the options of KvClient's methods. If a misspelt `ifRevision` were ignored, a
// conditional write would happen unconditionally.
import {
  BOOLEAN,
  checkArgument,
  FUNCTION,
  guard,
  isPlainObject,
  type Rule,
  type Rules,
  TEXT,
  WAIT,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { MAX_TTL_MS } from './check-command.ts';

export const REVISION: Rule = wholeNumber(0);
const FROM_ZERO: Rule = {
  accepted: 'a number from 0',
  accepts: (value) => typeof value === 'number' && value >= 0,
};
const LEASE: Rule = { accepted: 'the number of a lease', accepts: REVISION.accepts };

/** The member that answers the read checks the level. */
export const CONSISTENCY: Rule = {
  accepted: "a level such as 'linearizable'",
  accepts: (value) => typeof value === 'string' || isPlainObject(value),
};

const READ_OPTIONS: Rules = { consistency: CONSISTENCY, ...WAIT };
export const LIST_OPTIONS: Rules = { revision: guard(FROM_ZERO), ...READ_OPTIONS };
export const GET_OPTIONS: Rules = { version: guard(FROM_ZERO), ...LIST_OPTIONS };
export const HISTORY_OPTIONS: Rules = {
  before: FROM_ZERO,
  after: REVISION,
  limit: FROM_ZERO,
  ...READ_OPTIONS,
};
export const WATCH_OPTIONS: Rules = {
  after: REVISION,
  sendInitialEvents: BOOLEAN,
  ...READ_OPTIONS,
};
/** @internal */
export const WRITE_OPTIONS: Rules = {
  ifRevision: guard(REVISION, 'For a key that may not exist, write found?.revision ?? 0'),
  // The check of the command looks at the fields.
  condition: guard({
    accepted: 'the condition of a held lock, as in { condition: held.condition }',
    accepts: (value) => isPlainObject(value) && 'lock' in value,
  }),
  labels: { accepted: 'strings by name', accepts: areLabels },
  lease: LEASE,
  ttlMs: wholeNumber(1, MAX_TTL_MS),
  keepTtl: BOOLEAN,
  reason: TEXT,
  ...WAIT,
};
export const PREFIX_OPTIONS: Rules = {
  dryRun: BOOLEAN,
  atomic: BOOLEAN,
  ifRevision: guard(REVISION),
  reason: TEXT,
  onPlan: FUNCTION,
  onProgress: FUNCTION,
  ...WAIT,
};
export const ROLLBACK_OPTIONS: Rules = {
  ...PREFIX_OPTIONS,
  restoreExpired: {
    accepted: 'none: leave it out, because a rollback restores each key with its own TTL or lease',
    accepts: (value) => value === false,
  },
};

/**
 * Checks the arguments of `changeAfter` and `onChange`. A string would compare as a much later
 * revision.
 */
export function checkChangeArguments(
  call: string,
  watched: { readonly name: string; readonly isPrefix: boolean },
  revision: number,
): void {
  checkArgument(`${call}: revision`, revision, REVISION);
  checkArgument(`${call}: name`, watched?.name, TEXT);
}

/** A revision from another cluster would pass every check for later writes. */
export function checkRevisionExists(wanted: number, latest: number): void {
  if (wanted <= latest) return;
  throw invalidArgument(`revision ${wanted} does not exist yet; the latest one is ${latest}`);
}

/** Checks the arguments of `onGrant`. */
export function checkGrantArguments(lease: number, wake: unknown): void {
  checkArgument('onGrant: lease', lease, LEASE);
  checkArgument('onGrant: wake', wake, FUNCTION);
}

function areLabels(value: unknown): boolean {
  return isPlainObject(value) && Object.values(value).every(TEXT.accepts);
}
