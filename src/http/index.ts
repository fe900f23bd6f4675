/**
 * Serves a member's keys, locks and machines over HTTP: to `coxswain/client`, to curl, and to
 * programs in other languages.
 *
 * ```ts
 * import { createServer } from 'node:http';
 * import { createMemoryCluster } from 'coxswain';
 * import { createHandler } from 'coxswain/http';
 * import { KvMachine } from 'coxswain/kv';
 *
 * const cluster = await createMemoryCluster({ stateMachine: () => KvMachine.create() });
 * const token = process.env['COXSWAIN_TOKEN'];
 * const handler = createHandler({ node: cluster.node('a'), machine: cluster.machine('a'), token });
 * createServer(handler).listen(7480, '127.0.0.1');
 * ```
 *
 * @module coxswain/http
 */

export { Authenticator } from './access/authenticator.ts';
export { type AccessToken, checkTokens, type Right } from './access/tokens.ts';
export { UpgradableRequest } from './calls/upgradable-request.ts';
export type { NodeHandler } from './common/index.ts';
export {
  type ApiHandler,
  createHandler,
  isApiRequest,
  refuseRequest,
  refuseUnready,
  refuseUnreadyUpgrade,
} from './handler.ts';
export type { ApiHandlerOptions, Lineage, ServedNode, SharingParts } from './options.ts';
export { versionJson } from './paths/contents.ts';
/** @internal */
export type { ScanAnswer, ScanChannel, ScanQuestion } from './protocol/index.ts';
export type {
  DataPosition,
  DisputeDescription,
  DisputedSide,
  ServedData,
  ServedDispute,
  ServedMachine,
  ServedMachines,
} from './served-machines.ts';
