// Checks the option `https`.
import { createSecureContext } from 'node:tls';
import { invalidArgument, messageOf } from '../../lib/error-helpers.ts';
import type { ClusterOptions, ServerCertificate } from './options.ts';

/** Returns a function that reads the current certificate. Both throw ERR_INVALID_OPTION. */
export function checkHttps({ http, https }: ClusterOptions): (() => ServerCertificate) | undefined {
  if (https === undefined) return undefined;
  if (http === undefined)
    throw invalidArgument('https needs a port: set the option http or COXSWAIN_HTTP');
  const read = (): ServerCertificate => {
    try {
      const { cert, key, ...others } = typeof https === 'function' ? https() : https;
      const [unknown] = Object.keys(others);
      if (unknown !== undefined) throw new Error(`it has no field ${unknown}`);
      if (!cert?.length || !key?.length) throw new Error('cert or key is empty');
      createSecureContext({ cert, key });
      return { cert, key };
    } catch (error) {
      const accepted = 'a certificate and its private key, as the contents of PEM files';
      throw invalidArgument(`https cannot be used: ${messageOf(error)}; accepted: ${accepted}`);
    }
  };
  read();
  return read;
}
