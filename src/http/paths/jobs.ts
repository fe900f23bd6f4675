// The path that lists recurring jobs.
import { pageOfJobs } from '../../kv/job-status/index.ts';
import { isAllowed } from '../access/rights.ts';
import { badRequest, type OutgoingResponse } from '../common/index.ts';
import type { ApiExchange } from '../exchange.ts';
import { jsonResponse } from '../responses.ts';
import { QueryParameters } from './request-parts.ts';

/** A page of the jobs that the token may see. */
export async function getJobs(exchange: ApiExchange): Promise<OutgoingResponse> {
  const { parts, principal, segments } = exchange;
  const { clock, gateway } = parts;
  if (segments.join('') !== '') throw badRequest('this path takes no further segments');
  const after = new QueryParameters(exchange, ['after']).text('after') ?? '';
  const { keys } = gateway;
  await gateway.catchUp({});
  const has = (namespace: string) => isAllowed(principal, 'read', namespace);
  const range = { after, namespaces: { has }, nowMs: clock.wallMs() };
  return jsonResponse(JSON.stringify(pageOfJobs(keys, range)));
}
