// Checks the option `transport`, and makes frames long enough for the limits of the node.
import { CoxswainError } from '../../errors.ts';
import { checkObject } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { checkTcpOptions } from '../../tcp/internal.ts';
import type { ClusterOptions, ClusterTransportOptions } from './options.ts';

export type TransportSettings = ClusterTransportOptions & { readonly maxFrameBytes: number };

const NAMES = [
  'maxFrameBytes',
  'maxQueuedBytes',
  'handshakeTimeoutMs',
  'silenceMs',
  'reconnectMs',
  'maxPending',
  'maxConnections',
  'maxFailures',
  'isMember',
] as const satisfies readonly (keyof ClusterTransportOptions)[];

/** Room in a frame for the header of an append or of a snapshot's chunk. */
const HEADER_BYTES = 128 * 1024;
const MAX_FRAME_BYTES = 2 ** 32 - 2;

/** Throws ERR_INVALID_OPTION. */
export function checkTransport({ node, tls, transport = {} }: ClusterOptions): TransportSettings {
  checkObject('transport', transport);
  checkKnown('transport.', transport, NAMES);
  let { maxFrameBytes } = checked(transport, tls);
  if (transport.maxFrameBytes !== undefined) return { ...transport, maxFrameBytes };
  const { limits, snapshot } = node ?? {};
  // `checkNode` refuses what is no length.
  for (const bytes of [limits?.maxCommandBytes, limits?.maxAppendBytes, snapshot?.chunkBytes]) {
    if (bytes === undefined || !Number.isSafeInteger(bytes)) continue;
    maxFrameBytes = Math.max(maxFrameBytes, Math.min(bytes + HEADER_BYTES, MAX_FRAME_BYTES));
  }
  return { ...transport, maxFrameBytes };
}

function checked(
  transport: ClusterTransportOptions,
  tls: ClusterOptions['tls'],
): TransportSettings {
  try {
    const needsTls = transport.isMember !== undefined && tls !== undefined;
    return checkTcpOptions({ ...transport, ...(needsTls && { tls }) });
  } catch (error) {
    throw error instanceof CoxswainError ? invalidArgument(`transport: ${error.message}`) : error;
  }
}
