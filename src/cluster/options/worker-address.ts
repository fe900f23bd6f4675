// Decides where a worker listens. A worker may have the variables of a member on the same host, and
// must not take that member's port while the member is down.
import { type Address, isLoopback, parseAddress } from '../../host/index.ts';
import type { ClusterOptions } from './options.ts';
import { variableOf } from './variables.ts';

const EVERY_ADDRESS = /^(0\.0\.0\.0|::)$/;

/** `options` includes the variables. Throws ERR_INVALID_OPTION. */
export function workerAddress(given: ClusterOptions, options: ClusterOptions): Address | undefined {
  if (given.http !== undefined) return parseAddress('http', given.http);
  const { data, http, urls = [] } = options;
  if (http === undefined || data !== undefined) return undefined;
  const address = parseAddress(variableOf('http'), http);
  const all = typeof urls === 'string' ? urls.split(/[\s,]+/) : [urls].flat();
  return all.some((url) => leadsTo(url, address)) ? undefined : address;
}

function leadsTo(url: string, { host, port }: Address): boolean {
  if (!URL.canParse(url)) return false;
  const target = new URL(url);
  if (Number(target.port || (target.protocol === 'https:' ? 443 : 80)) !== port) return false;
  const name = target.hostname.replace(/^\[|\]$/g, '');
  return name === host || (isLoopback(name) && (isLoopback(host) || EVERY_ADDRESS.test(host)));
}
