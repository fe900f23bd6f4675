// Parses and validates the URLs of other sites.
import { parseHttpUrl } from '../http/common/index.ts';
import { DEFAULT_PATH } from './options.ts';

/**
 * An address is the URL at which the other site mounts its carrier. The default path is `/sync`. A
 * given path is not normalised: to a proxy, `/sync/` and `/sync` are different locations. Throws
 * ERR_INVALID_OPTION.
 */
export function parsePeerAddress(address: string, isInsecureAllowed: boolean): URL {
  const url = parseHttpUrl('address', address, isInsecureAllowed);
  if (url.pathname === '/') url.pathname = DEFAULT_PATH;
  return url;
}
