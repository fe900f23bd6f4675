// Turns the reply of a defined machine into what its caller gets: a value or an error.

import { decodeValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import {
  type CallRefusal,
  errorDataIn,
  errorIn,
  kindOfReply,
  type MachineReply,
  RETURNED,
  RETURNED_BIGINT,
  refusalIn,
  STALE,
  unwrap,
  valueOfReply,
} from './envelopes.ts';
import { MachineError } from './machine-error.ts';

const CODES: Readonly<Record<CallRefusal['reason'], ErrorCode>> = {
  version: 'ERR_VERSION_UNSUPPORTED',
  unknown: 'ERR_VERSION_UNSUPPORTED',
  malformed: 'ERR_INVALID_OPTION',
  result: 'ERR_COMMAND_ENCODING',
  reused: 'ERR_INVALID_INPUT',
  purged: 'ERR_RESULT_LOST',
};

const FOREIGN = {
  reason: undefined,
  message: 'the state machine behind this proposer is not from defineMachine',
};

/** `index` is that of a command's entry. A query has none. */
export function openReply(name: string, reply: MachineReply, index?: number): unknown {
  const kind = kindOfReply(reply);
  if (kind === RETURNED) {
    const value = valueOfReply(reply);
    return value instanceof Uint8Array ? decodeValue(value) : value;
  }
  if (kind === RETURNED_BIGINT) return BigInt(valueOfReply(reply) as string);
  const thrown = kind === undefined ? undefined : errorIn(reply);
  if (thrown !== undefined) {
    throw new MachineError(thrown.name, thrown.message, thrown.code, unwrap(errorDataIn(reply)));
  }
  const refusal = kind === undefined ? undefined : refusalIn(reply);
  if (refusal?.isWithheld === true) {
    const details = { outcome: 'unknown', ...(index === undefined ? {} : { index }) } as const;
    throw new CoxswainError('ERR_DIVERGED', `${name}: ${refusal.message}`, details);
  }
  if (refusal !== undefined && refusal.message === refusalIn(STALE)?.message) {
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_CONDITION', `${name}: ${refusal.message}`, details);
  }
  const { message: what, reason } =
    refusal !== undefined && Object.hasOwn(CODES, refusal.reason) ? refusal : FOREIGN;
  const code = reason === undefined ? 'ERR_INVALID_OPTION' : CODES[reason];
  const hasRun = index !== undefined && (reason === undefined || reason === 'result');
  throw new CoxswainError(code, `${name}: ${what}`, {
    outcome: reason === 'purged' ? 'applied' : hasRun ? 'unknown' : 'not-applied',
    retryable: code === 'ERR_VERSION_UNSUPPORTED',
    ...(index === undefined || reason === 'purged' ? {} : { index }),
  });
}
