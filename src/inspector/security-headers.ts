// The security headers of every response. They make the browser block whatever the page does not
// need.

export type ResponseHeaders = Readonly<Record<string, string>>;

/** `origins` are those of the other inspectors, to which the page also connects. */
export function securityHeaders(origins: readonly string[]): ResponseHeaders {
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    'img-src data:',
    ["connect-src 'self'", ...origins].join(' '),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    'trusted-types lit-html',
  ];
  return {
    'content-security-policy': policy.join('; '),
    'x-content-type-options': 'nosniff',
    'referrer-policy': 'no-referrer',
    // Compression middleware would buffer the events of a stream.
    'cache-control': 'no-store, no-transform',
  };
}

/** The origins of the inspectors that are on other hosts or ports. */
export function originsOf(members: Readonly<Record<string, string>>): readonly string[] {
  const addresses = Object.values(members).filter((address) => !address.startsWith('/'));
  return [...new Set(addresses.map((address) => new URL(address).origin))];
}

/** CORS headers that let only the pages of the other inspectors read a response. */
export function sharingHeaders(
  origin: string | undefined,
  origins: readonly string[],
): ResponseHeaders {
  if (origin === undefined || !origins.includes(origin)) return { vary: 'origin' };
  return {
    vary: 'origin',
    'access-control-allow-origin': origin,
    'access-control-allow-credentials': 'true',
    'access-control-allow-headers': 'authorization',
    'access-control-max-age': '600',
  };
}
