// Decides what happens to a batch that this site cannot write as one transaction. A batch of
// several transactions is asked for again, in smaller ones. A single transaction is divided here,
// until each part fits or is one version, which then waits as a dead letter.
import { CoxswainError, type ErrorCode } from '../../../errors.ts';
import type { Version } from '../../../versions/index.ts';
import { isSameCheckpoint, MAX_BATCH_VERSIONS, type VersionBatch } from '../../stream/index.ts';
import type { Peer } from './peer.ts';
import type { Fault } from './sort-out.ts';

/** After so many refusals, a sender that halves its batch of 1,000 has reached one transaction. */
const MAX_REFUSALS = 11;
/** In characters. */
const MAX_MESSAGE = 2000;

const OF_SIZE: readonly ErrorCode[] = ['ERR_COMMAND_TOO_LARGE', 'ERR_INVALID_OPTION'];
const OF_FORM: readonly ErrorCode[] = ['ERR_COMMAND_ENCODING', 'ERR_VERSION_RECORD'];

/** True if these versions have caused the error, so that fewer or other ones may be written. */
export function isAboutVersions(error: unknown): error is CoxswainError {
  if (!(error instanceof CoxswainError)) return false;
  const { code, retryable } = error;
  // More new conflicts than the store holds when it is empty.
  if (code === 'ERR_QUEUE_FULL') return !retryable;
  return OF_SIZE.includes(code) || OF_FORM.includes(code);
}

/** Counts a refusal. Returns false if the peer can be expected to send a smaller batch. */
export function mayDivide(
  peer: Peer,
  { after, page, transactions, versions }: VersionBatch,
): boolean {
  // During a first copy, transactions may be seen in part anyway.
  if (page !== undefined || versions.length <= 1) return true;
  if (transactions !== undefined) return transactions <= 1;
  const time = versions[0]?.stamp?.hlc;
  if (versions.length > MAX_BATCH_VERSIONS) return true;
  if (versions.every(({ stamp }) => stamp?.hlc === time)) return true;
  const count = isSameCheckpoint(peer.refusals.after, after) ? peer.refusals.count + 1 : 1;
  peer.refusals = { after, count };
  return count >= MAX_REFUSALS;
}

/** The error after which the site that asks tries a smaller batch. */
export function tooLarge(message: string, cause?: unknown): CoxswainError {
  return new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied', cause });
}

export interface Division {
  /** Writes the versions as one transaction. Returns false if the batch is out of date. */
  readonly write: (versions: readonly Version[]) => Promise<boolean>;
  /** Stores a version as a dead letter. Returns false if the batch is out of date. */
  readonly park: (version: Version, error: CoxswainError) => Promise<boolean>;
}

/** Writes the versions in their order. Returns false if the batch is out of date. */
export async function divide(versions: readonly Version[], division: Division): Promise<boolean> {
  const [first] = versions;
  if (first === undefined) return true;
  try {
    return await division.write(versions);
  } catch (error) {
    if (!isAboutVersions(error)) throw error;
    if (versions.length === 1) return division.park(first, error);
  }
  const half = versions.length >>> 1;
  return (
    (await divide(versions.slice(0, half), division)) && divide(versions.slice(half), division)
  );
}

/** A limit stays until a restart or an upgrade. Other causes may pass, so the letter is due. */
export function refusalOf({ key, namespace }: Version, error: CoxswainError, nowMs: number): Fault {
  const message = `${namespace}/${key} cannot be written: ${error.message.slice(0, MAX_MESSAGE)}`;
  const due = OF_SIZE.includes(error.code) ? {} : { dueMs: Math.floor(nowMs) };
  return { reason: 'refused', message, ...due };
}
