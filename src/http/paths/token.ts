// The path that tells a caller the name and the rights of its own token.
import { principalJson } from '../access/tokens.ts';
import type { OutgoingResponse } from '../common/index.ts';
import type { ApiExchange } from '../exchange.ts';
import { jsonResponse } from '../responses.ts';
import { requireBarePath } from './request-parts.ts';

/** It needs no leader. The generated token has no name. */
export async function getToken(exchange: ApiExchange): Promise<OutgoingResponse> {
  requireBarePath(exchange);
  return jsonResponse(principalJson(exchange.principal));
}
