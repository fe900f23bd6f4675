// The path at which an operator sees how the states of a machine differ, and chooses one.
import { CoxswainError } from '../../errors.ts';
import { requireRight } from '../access/rights.ts';
import { badRequest, HttpError, type OutgoingResponse } from '../common/index.ts';
import { type ApiExchange, readFields } from '../exchange.ts';
import { jsonResponse } from '../responses.ts';
import type { ServedDispute } from '../served-machines.ts';
import { machineOf } from './machines.ts';

export async function getStates(exchange: ApiExchange): Promise<OutgoingResponse> {
  return answer(disputeOf(exchange).describe({}));
}

export async function keepState(exchange: ApiExchange): Promise<OutgoingResponse> {
  const dispute = disputeOf(exchange);
  const { keep } = await readFields(exchange, ['keep']);
  if (typeof keep !== 'string') throw badRequest('the body must name a member: {"keep":"a"}');
  return answer(dispute.keep(keep, {}).then(() => ({ kept: keep })));
}

function disputeOf(exchange: ApiExchange): ServedDispute {
  requireRight(exchange.principal, 'admin');
  const [name, machine] = machineOf(exchange);
  if (exchange.segments.length > 1 || exchange.query !== '') {
    throw badRequest('this path ends with the name of a machine');
  }
  const dispute = machine.dispute?.();
  if (dispute === undefined) throw badRequest(`the machine '${name}' is not from defineMachine`);
  return dispute;
}

async function answer(work: Promise<object>): Promise<OutgoingResponse> {
  try {
    return jsonResponse(JSON.stringify(await work));
  } catch (error) {
    if (!(error instanceof CoxswainError && error.code === 'ERR_CONDITION')) throw error;
    throw new HttpError(409, error.code, error.message);
  }
}
