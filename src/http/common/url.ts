// Parses and validates the URLs to which secrets are sent.
import { CoxswainError } from '../../errors.ts';
import { invalidOption } from '../../host/index.ts';

const ACCEPTED =
  "an address such as 'https://us.example.org', without user, query and fragment; 'http:' only " +
  "for this host, or, if you trust the whole network path, with 'insecure: true'";

/** Throws ERR_INVALID_OPTION. `name` is the name of the option in the error. */
export function parseHttpUrl(name: string, address: string, isInsecureAllowed: boolean): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined) throw invalidOption(name, address, ACCEPTED);
  if (url.username !== '' || url.password !== '') {
    throw new CoxswainError('ERR_INVALID_OPTION', `${name} has a user; accepted: ${ACCEPTED}`);
  }
  const isSecure = url.protocol === 'https:' || isInsecureAllowed || isLoopbackUrl(url);
  const isHttp = url.protocol === 'https:' || url.protocol === 'http:';
  if (!isHttp || !isSecure || url.search !== '' || url.hash !== '' || url.port === '0') {
    throw invalidOption(name, address, ACCEPTED);
  }
  return url;
}

/** A `URL` has an IP address in canonical form. */
export function isLoopbackUrl({ hostname }: URL): boolean {
  return hostname === 'localhost' || hostname === '[::1]' || /^127(?:\.\d+){3}$/.test(hostname);
}

/** Certificate authorities in PEM format. */
export type Authorities = string | Buffer | readonly (string | Buffer)[];

/** Throws ERR_INVALID_OPTION. Node.js would take a path in silence, and then trust nobody. */
export function checkAuthorities(name: string, ca: Authorities, urls?: readonly URL[]): void {
  const isPem = (one: unknown) =>
    (typeof one === 'string' || Buffer.isBuffer(one)) && one.includes('BEGIN CERTIFICATE');
  const all = [ca].flat();
  if (all.length === 0 || !all.every(isPem)) {
    throw invalidOption(name, '(not shown)', 'the contents of a PEM file with certificates');
  }
  if (urls === undefined || urls.some(({ protocol }) => protocol === 'https:')) return;
  throw invalidOption(name, '(not shown)', "none, unless a URL begins with 'https:'");
}
