// Reads a request's token, and tells by which way the request has come.
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { invalidOption } from '../../host/index.ts';

const TOKEN = /^[\x21-\x7e]{16,1024}$/;
const BEARER = /^bearer +(?=\S)/i;
const LOOPBACK_SOCKET = /^(::ffff:)?127\.\d+\.\d+\.\d+$|^::1$/;
const PROXY_HEADERS = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

/** The connection on which a request has reached this machine. */
export interface CallerConnection {
  readonly remoteAddress?: string | undefined;
  readonly encrypted?: boolean | undefined;
}

/** Is set on a request that another process has received, and has passed on to this one. */
export const RELAYED_FROM: unique symbol = Symbol('relayed from');

export function connectionOf(request: IncomingMessage): CallerConnection {
  return (request as { [RELAYED_FROM]?: CallerConnection })[RELAYED_FROM] ?? request.socket;
}

/** HTTP/2 has `:authority` instead of `host`. HTTP/1 rejects a header of that name. */
export function hostOf({ headers }: IncomingMessage): string | undefined {
  const authority = headers[':authority'];
  return typeof authority === 'string' ? authority : headers.host;
}

/** True if a proxy says that it has passed the request on. */
export function isForwarded({ headers }: IncomingMessage): boolean {
  return PROXY_HEADERS.some((name) => headers[name] !== undefined);
}

/** False if the request has crossed a network without TLS. A Unix socket has no address. */
export function isConfidential(request: IncomingMessage): boolean {
  const { encrypted, remoteAddress = '::1' } = connectionOf(request);
  return encrypted === true || LOOPBACK_SOCKET.test(remoteAddress);
}

/** How a caller gets the token of a process that was given none. */
export const GENERATED_ADVICE: string =
  'As the user that runs this process, `npx coxswain token` prints the token';

/** Returns a check for this bearer token, whose timing reveals nothing about it. */
export function bearerCheck(token: string): (request: IncomingMessage) => boolean {
  const digest = secretDigest(token);
  return ({ headers }) => bearerDigest(headers.authorization) === digest;
}

/** The digest of the bearer token in an `authorization` header. Undefined if there is none. */
export function bearerDigest(authorization: string | undefined): string | undefined {
  const scheme = BEARER.exec(authorization ?? '')?.[0];
  const given = scheme && authorization?.slice(scheme.length).replace(/(?<! ) +$/, '');
  // Servers decode headers as Latin-1: one character per byte.
  return given === undefined ? undefined : secretDigest(given, 'latin1');
}

/** Throws ERR_INVALID_OPTION, which does not show the token. */
export function checkToken(name: string, token: unknown): void {
  if (typeof token === 'string' && TOKEN.test(token)) return;
  const accepted = 'a random string of 16 characters or more, in ASCII without spaces';
  throw invalidOption(name, '(not shown)', accepted);
}

/** SHA-256, in hex. Secrets are compared by their digests, so the timing reveals nothing. */
export function secretDigest(secret: string, encoding: 'latin1' | 'utf8' = 'utf8'): string {
  return createHash('sha256').update(secret, encoding).digest('hex');
}
