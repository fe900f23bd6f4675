// Tells which failures of a write are the fault of a received version, and describes that fault.
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import { textStart } from '../../lib/clip.ts';
import type { Version } from '../../versions/index.ts';
import type { VersionFault } from './validate-versions.ts';

/** In characters. */
const MAX_MESSAGE = 2000;
const SIZE_ERRORS: readonly ErrorCode[] = ['ERR_COMMAND_TOO_LARGE', 'ERR_INVALID_OPTION'];
const FORMAT_ERRORS: readonly ErrorCode[] = ['ERR_COMMAND_ENCODING', 'ERR_VERSION_RECORD'];

/** True if the versions caused the error, so writing fewer or other versions may succeed. */
export function isCausedByVersions(error: unknown): error is CoxswainError {
  if (!(error instanceof CoxswainError)) return false;
  const { code, retryable } = error;
  // There are more new conflicts than an empty conflict store can hold.
  if (code === 'ERR_QUEUE_FULL') return !retryable;
  return SIZE_ERRORS.includes(code) || FORMAT_ERRORS.includes(code);
}

/**
 * A size limit lasts until a restart or an upgrade. Other causes may be transient, so the dead
 * letter is due at once.
 */
export function refusalOf(
  { key, namespace }: Version,
  error: CoxswainError,
  nowMs: number,
): VersionFault {
  const message = `${namespace}/${key} cannot be written: ${textStart(error.message, MAX_MESSAGE)}`;
  const due = SIZE_ERRORS.includes(error.code) ? {} : { dueMs: Math.floor(nowMs) };
  return { reason: 'refused', message, ...due };
}
