// Turns an error from coxswain or from a command into an HTTP response.
import { CoxswainError, MachineError } from 'coxswain';

const STATUSES = new Map<unknown, number>([
  ['ERR_INVALID_INPUT', 400], // the input fails its schema
  ['NOT_FOUND', 404],
  ['ID_TAKEN', 409],
  ['SEAT_TAKEN', 409],
  ['ERR_CONDITION', 409], // a constraint or a unique index
]);

export function responseTo(error: unknown): { status: number; body: object } {
  if (error instanceof CoxswainError && (error.retryable || error.outcome === 'unknown')) {
    return { status: 503, body: { code: error.code, outcome: error.outcome } };
  }
  if (error instanceof CoxswainError || error instanceof MachineError) {
    const status = STATUSES.get(error.code);
    const data = error instanceof MachineError ? error.data : undefined;
    // The message of a refusal can name another customer's row.
    const message = error.code === 'ERR_CONDITION' ? 'conflict' : error.message;
    if (status) return { status, body: { code: error.code, message, data } };
  }
  return { status: 500, body: { message: 'internal error' } };
}
