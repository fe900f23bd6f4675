// Parses and validates the URLs to which secrets are sent.
import { CoxswainError } from '../errors.ts';
import { invalidOption } from './option-checks.ts';

const ACCEPTED =
  "an address such as 'https://us.example.org', without user, query and fragment; 'http:' only " +
  "for this machine, or, if you trust the whole network path, with 'insecure: true'";

/** Throws ERR_INVALID_OPTION. `name` is the name of the option in the error. */
export function parseHttpUrl(name: string, address: string, isInsecureAllowed: boolean): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  // An address that cannot be parsed may still contain a password.
  const shown = typeof address === 'string' ? address.replace(/[^/]*@/, '…@') : address;
  if (url === undefined) throw invalidOption(name, shown, ACCEPTED);
  if (url.username !== '' || url.password !== '') {
    throw new CoxswainError('ERR_INVALID_OPTION', `${name} has a user; accepted: ${ACCEPTED}`);
  }
  const isSecure = url.protocol === 'https:' || isInsecureAllowed || isLoopback(url.hostname);
  const isHttp = url.protocol === 'https:' || url.protocol === 'http:';
  if (!isHttp || !isSecure || url.search !== '' || url.hash !== '' || url.port === '0') {
    throw invalidOption(name, shown, ACCEPTED);
  }
  return url;
}

/** `hostname` comes from a `URL`, so an IP address is already in canonical form. */
function isLoopback(hostname: string): boolean {
  return hostname === 'localhost' || hostname === '[::1]' || /^127(?:\.\d+){3}$/.test(hostname);
}
