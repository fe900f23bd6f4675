// Adds private authorities to those that the process trusts.
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { HttpCarrierOptions } from './options.ts';

/**
 * The option `ca` of Node.js replaces the usual authorities, and no list has those of
 * `--use-openssl-ca`. So this extends a default context, with the method that `ca` uses.
 */
export function trustingContext(ca: NonNullable<HttpCarrierOptions['ca']>): SecureContext {
  const secure = createSecureContext();
  for (const pem of [extraAuthorities(), ca].flat()) secure.context.addCACert(pem);
  return secure;
}

/** Node.js and Bun have these in a default context, but Deno does not. */
function extraAuthorities(): readonly Buffer[] {
  const path = process.env['NODE_EXTRA_CA_CERTS'];
  try {
    return path ? [readFileSync(path)] : [];
  } catch {
    // Node.js has warned of this file at its start.
    return [];
  }
}
