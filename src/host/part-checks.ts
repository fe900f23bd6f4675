// Checks the shape of a storage and of a transport. Both functions throw ERR_INVALID_OPTION.
import type { Storage, Transport } from '../contracts/index.ts';
import { checkBoolean, checkFunctions, checkInteger, checkObject } from './option-checks.ts';

const SNAPSHOT_STORE = ['save', 'latest', 'read', 'receive', 'prune', 'close'] as const;

export function checkStorage(name: string, storage: Storage): void {
  checkFunctions(name, storage, ['close']);
  const { log, snapshots } = storage;
  checkFunctions(`${name}.log`, log, ['load', 'write', 'read', 'close']);
  if (log.health !== undefined) checkFunctions(`${name}.log`, log, ['health']);
  checkFunctions(`${name}.snapshots`, snapshots, SNAPSHOT_STORE);
}

/** Returns the length of the longest frame that the transport carries. */
export function checkTransport(name: string, transport: Transport): number {
  checkFunctions(name, transport, ['open', 'setPeers', 'send', 'close']);
  checkObject(`${name}.supports`, transport.supports);
  const { maxFrameBytes, reportsGone } = transport.supports;
  checkBoolean(`${name}.supports.reportsGone`, reportsGone ?? false);
  checkInteger(`${name}.supports.maxFrameBytes`, maxFrameBytes, 8192, 2 ** 40);
  return maxFrameBytes;
}
