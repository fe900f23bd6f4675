// Parses and validates the URLs of other sites.
import { CoxswainError } from '../errors.ts';
import { invalidOption } from '../host/index.ts';
import { DEFAULT_PATH } from './options.ts';

const ACCEPTED =
  "an address such as 'https://us.example.org', without user, query and fragment; 'http:' only " +
  "for this machine, or, if you trust the whole network path, with 'insecure: true'";

/**
 * An address is the URL at which the other site mounts its carrier. The default path is `/sync`. A
 * given path is not normalised: to a proxy, `/sync/` and `/sync` are different locations. Throws
 * ERR_INVALID_OPTION.
 */
export function parsePeerAddress(address: string, isInsecureAllowed: boolean): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  // An address that cannot be parsed may still contain a password.
  const shown = typeof address === 'string' ? address.replace(/[^/]*@/, '…@') : address;
  if (url === undefined) throw invalidOption('address', shown, ACCEPTED);
  if (url.username !== '' || url.password !== '') {
    throw new CoxswainError('ERR_INVALID_OPTION', `address has a user; accepted: ${ACCEPTED}`);
  }
  const isSecure = url.protocol === 'https:' || isInsecureAllowed || isLoopback(url.hostname);
  const isHttp = url.protocol === 'https:' || url.protocol === 'http:';
  if (!isHttp || !isSecure || url.search !== '' || url.hash !== '' || url.port === '0') {
    throw invalidOption('address', shown, ACCEPTED);
  }
  if (url.pathname === '/') url.pathname = DEFAULT_PATH;
  return url;
}

/** `hostname` comes from a `URL`, so an IP address is already in canonical form. */
function isLoopback(hostname: string): boolean {
  return hostname === 'localhost' || hostname === '[::1]' || /^127(?:\.\d+){3}$/.test(hostname);
}
