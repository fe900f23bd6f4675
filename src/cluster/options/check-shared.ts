// Checks the option `shared`, and the options that it rules out.
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { ClusterOptions } from './options.ts';

/** `name` is what errors call the option. Throws ERR_INVALID_OPTION. */
export function checkShared(
  { data, shared = false }: ClusterOptions,
  name: string,
  platform: string,
): boolean {
  if (!shared) return false;
  if (data === ':memory:') {
    throw invalidArgument(
      `a cluster in ':memory:' has no data directory that processes could share: remove ${name}`,
    );
  }
  if (platform === 'win32') {
    throw invalidArgument(
      `${name} needs Unix sockets, which Node.js lacks on Windows. Run one member with the ` +
        'option http, and give the other processes the option urls',
    );
  }
  return true;
}
