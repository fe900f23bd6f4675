// The path with which an administrator sees the peers of a site, and ends its wait after a restore.
import type { SyncEngine } from '../../sync/index.ts';
import { requireRight } from '../access/rights.ts';
import { badRequest, type OutgoingResponse } from '../common/index.ts';
import { type ApiExchange, readFields } from '../exchange.ts';
import { jsonResponse } from '../responses.ts';
import { requireBarePath } from './request-parts.ts';

const NO_SITE = 'this member does not sync: it has neither the option peers nor the option devices';

export async function getPeers(exchange: ApiExchange): Promise<OutgoingResponse> {
  const engine = engineFor(exchange);
  const devices = await engine.devices.list();
  const { isLeading: isLeader, pendingRestore } = engine;
  const namespaces = pendingRestore && (await engine.sharedNamespaces());
  const answer = { isLeader, pendingRestore, peers: engine.peers(), devices, namespaces };
  return jsonResponse(JSON.stringify(answer));
}

export async function postPeers(exchange: ApiExchange): Promise<OutgoingResponse> {
  const engine = engineFor(exchange);
  const { confirmRestore } = await readFields(exchange, ['confirmRestore']);
  if (confirmRestore !== true) throw badRequest('the body must be {"confirmRestore":true}');
  return jsonResponse(JSON.stringify(await engine.confirmRestore()));
}

function engineFor(exchange: ApiExchange): SyncEngine {
  requireRight(exchange.principal, 'admin');
  requireBarePath(exchange);
  if (exchange.parts.engine === undefined) throw badRequest(NO_SITE);
  return exchange.parts.engine;
}
