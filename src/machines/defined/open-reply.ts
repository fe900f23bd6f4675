// Turns the reply of a defined machine into what its caller gets: a value or an error.

import { decodeValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import {
  isWithheld,
  type MachineReply,
  REFUSED,
  RETURNED,
  RETURNED_BIGINT,
  THREW,
} from './envelopes.ts';
import { MachineError } from './machine-error.ts';

type RefusalReason = Extract<MachineReply, { 0: typeof REFUSED }>[1];

const CODES: Readonly<Record<RefusalReason, ErrorCode>> = {
  version: 'ERR_VERSION_UNSUPPORTED',
  unknown: 'ERR_VERSION_UNSUPPORTED',
  malformed: 'ERR_INVALID_OPTION',
  result: 'ERR_COMMAND_ENCODING',
};

/** `index` is that of a command's entry. A query has none. */
export function openReply(name: string, reply: MachineReply, index?: number): unknown {
  const isReply = Array.isArray(reply as unknown);
  if (isReply && reply[0] === RETURNED) {
    return reply[1] instanceof Uint8Array ? decodeValue(reply[1]) : reply[1];
  }
  if (isReply && reply[0] === RETURNED_BIGINT) return BigInt(reply[1]);
  if (isReply && reply[0] === THREW) throw new MachineError(reply[1], reply[2], reply[3]);
  if (isWithheld(reply)) {
    const details = { outcome: 'unknown', ...(index === undefined ? {} : { index }) } as const;
    throw new CoxswainError('ERR_DIVERGED', `${name}: ${reply[2]}`, details);
  }
  const [reason, what] =
    isReply && reply[0] === REFUSED && Object.hasOwn(CODES, reply[1])
      ? [reply[1], reply[2]]
      : [undefined, 'the state machine behind this proposer is not from defineMachine'];
  const code = reason === undefined ? 'ERR_INVALID_OPTION' : CODES[reason];
  const hasRun = index !== undefined && (reason === undefined || reason === 'result');
  throw new CoxswainError(code, `${name}: ${what}`, {
    outcome: hasRun ? 'unknown' : 'not-applied',
    retryable: code === 'ERR_VERSION_UNSUPPORTED',
    ...(index === undefined ? {} : { index }),
  });
}
