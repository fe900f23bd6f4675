// The paths with which an administrator activates a held release, and removes a machine.
import { requireRight } from '../access/rights.ts';
import { badRequest, type OutgoingResponse, wrongMethod } from '../common/index.ts';
import { type ApiExchange, readFields } from '../exchange.ts';
import { jsonResponse } from '../responses.ts';
import type { ServedRelease } from '../served-machines.ts';
import { nameIn, QueryParameters, requireBarePath } from './request-parts.ts';

export async function activate(exchange: ApiExchange): Promise<OutgoingResponse> {
  const release = releaseFor(exchange);
  requireBarePath(exchange);
  await readFields(exchange, []);
  const versions = (await release.activate()).map(({ machine, version }) => ({ machine, version }));
  return jsonResponse(JSON.stringify({ versions }));
}

export async function removeMachine(exchange: ApiExchange): Promise<OutgoingResponse> {
  const release = releaseFor(exchange);
  if (exchange.segments.length !== 1) throw wrongMethod('GET, HEAD, POST');
  const discards = new QueryParameters(exchange, ['discard']).isOn('discard');
  const discarded = await release.removeMachine(nameIn(exchange.segments), discards);
  return jsonResponse(JSON.stringify({ discarded }));
}

function releaseFor({ parts, principal }: ApiExchange): ServedRelease {
  requireRight(principal, 'admin');
  if (parts.release === undefined) throw badRequest('only a member from openCluster has this path');
  return parts.release;
}
