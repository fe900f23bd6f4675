/**
 * Carriers transport the requests and responses of `coxswain/sync` between sites. `HttpCarrier`
 * works through proxies and load balancers, and is mounted in your own HTTP server.
 * `TransportCarrier` uses a `Transport` such as TCP, for members that reach each other directly.
 * To use anything else, implement `SyncCarrier`.
 *
 * **Rank:** building blocks.
 *
 * ```ts
 * import { createServer } from 'node:http';
 * import { HttpCarrier } from 'coxswain/carriers';
 *
 * // At the site `eu`. Pass the carrier to its SyncEngine.
 * const carrier = new HttpCarrier({ secrets: { us: process.env['SECRET_US'] ?? '' } });
 * createServer(carrier.handler).listen(8080);
 * ```
 *
 * @module coxswain/carriers
 */
export type { AskOptions, SyncAnswer, SyncCarrier } from '../contracts/index.ts';
export type { NodeHandler } from '../http/common/index.ts';
export { HttpCarrier } from './http-carrier.ts';
export type { HttpCarrierOptions } from './options.ts';
export { TransportCarrier, type TransportCarrierOptions } from './transport-carrier.ts';
