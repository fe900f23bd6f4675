// The basics of HTTP, for every server and client in the package.
export {
  bearerCheck,
  bearerDigest,
  type CallerConnection,
  checkToken,
  connectionOf,
  GENERATED_ADVICE,
  hostOf,
  isConfidential,
  isForwarded,
  RELAYED_FROM,
  secretDigest,
} from './access.ts';
export { type BodyLimits, readStream, readWebStream, tooLarge } from './body.ts';
export { RequestBudget, type Reservation } from './budget.ts';
export { Connections, sendResponse, writeHead } from './connections.ts';
export { noAnswerFrom, readRetryAfter } from './failures.ts';
export { badRequest, HttpError, unavailable, wrongMethod } from './http-error.ts';
export { type FrameworkRequest, type NodeHandler, originForm, pathUnder } from './mount.ts';
export { nodeHttp } from './node-http.ts';
export {
  type HttpHeaders,
  headersOf,
  isOver,
  type OutgoingResponse,
  outputOf,
} from './response.ts';
export { checkAuthorities, isLoopbackUrl, parseHttpUrl } from './url.ts';
