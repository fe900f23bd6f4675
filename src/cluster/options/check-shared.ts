// Checks the option `shared`, and the options that it rules out.
import { checkBoolean } from '../../host/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { ClusterOptions } from './options.ts';

/** A command and the request around it must fit into the 8 MiB that a member reads at once. */
const MAX_COMMAND_BYTES = 7 * 1024 * 1024;

/** `name` is what errors call the option. Throws ERR_INVALID_OPTION. */
export function checkShared(
  { data, node, shared = false }: ClusterOptions,
  name: string,
  platform: string,
): boolean {
  checkBoolean(name, shared);
  if (!shared) return false;
  if (data === ':memory:') {
    throw invalidArgument(
      `a cluster in ':memory:' has no folder that processes could share: remove ${name}`,
    );
  }
  if (platform === 'win32') {
    throw invalidArgument(
      `${name} needs Unix sockets, which Node.js lacks on Windows. Run one member with the ` +
        'option http, and give the other processes the option urls',
    );
  }
  if ((node?.limits?.maxCommandBytes ?? 0) > MAX_COMMAND_BYTES) {
    throw invalidArgument(
      `with ${name}, node.limits.maxCommandBytes must be at most ${MAX_COMMAND_BYTES}`,
    );
  }
  return true;
}
