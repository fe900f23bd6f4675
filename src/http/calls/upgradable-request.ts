// The requests of a server on which clients may upgrade their connections.
import type { IncomingMessage } from 'node:http';
import { isForwarded, nodeHttp, RELAYED_FROM } from '../common/index.ts';
import { CALLS_PROTOCOL, DIRECT_CONNECTION } from '../protocol/index.ts';

/**
 * Once a server listens for `upgrade`, Node.js passes that listener every request that asks for any
 * protocol. Java's HttpClient and `curl --http2` ask for h2c, and expect an ordinary response. The
 * option `shouldUpgradeCallback` could sort those out too, but this class also tells a handler that
 * its server accepts upgrades.
 *
 * @internal
 */
export class UpgradableRequest extends nodeHttp.IncomingMessage {
  /** The constructor of the base class sets it, before a `#private` field would exist. */
  declare private asksForUpgrade: boolean | null;

  get isDirect(): boolean {
    return isDirect(this);
  }

  get upgrade(): boolean {
    if (this.asksForUpgrade !== true) return false;
    if (this.method === 'CONNECT') return true;
    const { 'content-length': length, 'transfer-encoding': encoding, upgrade } = this.headers;
    // For an upgrade with a body, Node.js wraps the socket in a stream with errors of its own.
    if (length !== undefined || encoding !== undefined) return false;
    return upgrade === CALLS_PROTOCOL && this.url === '/v1/calls' && !isForwarded(this);
  }

  set upgrade(isAsked: boolean | null) {
    this.asksForUpgrade = isAsked;
  }
}

/** True if the request is from a client, and no HTTP proxy has touched it. */
export function isDirect(request: IncomingMessage): boolean {
  if (RELAYED_FROM in request) return false;
  return request.headers.connection === DIRECT_CONNECTION && !isForwarded(request);
}
