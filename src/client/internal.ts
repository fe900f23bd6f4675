// The names that other folders of this library use, and that are not part of the API.
export { ClientSession, laneOf, type NumberedCall, rewind } from './client-session.ts';
export { createClient } from './connect.ts';
export { isTimeout, MemberEndpoint, type PathRequest } from './endpoint.ts';
export {
  type CallsEndpoint,
  type ClientWiring,
  callsUrlOf,
  type Posted,
  tokenFor,
} from './options.ts';
