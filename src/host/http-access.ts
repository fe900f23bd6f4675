// The two rules by which HTTP endpoints let a request in: it is from this machine, or has a token.
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { invalidOption } from './option-checks.ts';

const TOKEN = /^[\x21-\x7e]{16,1024}$/;
const BEARER = /^bearer +(?<token>\S+) *$/i;
const LOOPBACK_SOCKET = /^(::ffff:)?127\.\d+\.\d+\.\d+$|^::1$/;
const LOOPBACK_HOST = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])(:\d+)?$/i;
/** Behind a proxy every visitor seems to be on this machine. */
const PROXY_HEADERS = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

/** HTTP/2 has `:authority` instead of `host`. HTTP/1 rejects a header of that name. */
export function hostOf({ headers }: IncomingMessage): string | undefined {
  const authority = headers[':authority'];
  return typeof authority === 'string' ? authority : headers.host;
}

/**
 * Guards against DNS rebinding: another web site can point its own name at 127.0.0.1, and so reach
 * this server from a visitor's browser. Such a request has that site's name as its host.
 */
export function isLocalRequest(request: IncomingMessage): boolean {
  const { headers, socket } = request;
  return (
    LOOPBACK_SOCKET.test(socket.remoteAddress ?? '') &&
    LOOPBACK_HOST.test(hostOf(request) ?? '') &&
    PROXY_HEADERS.every((name) => headers[name] === undefined)
  );
}

/** Returns a check for this bearer token, which takes the same time for every wrong one. */
export function bearerCheck(token: string): (request: IncomingMessage) => boolean {
  const digest = digestOf(token);
  return ({ headers }) => {
    const given = BEARER.exec(headers.authorization ?? '')?.groups?.['token'] ?? '';
    return timingSafeEqual(digestOf(given), digest);
  };
}

/** Throws ERR_INVALID_OPTION, which does not show the token. */
export function checkToken(name: string, token: unknown): void {
  if (typeof token === 'string' && TOKEN.test(token)) return;
  const accepted = 'a random string of 16 characters or more, in ASCII without spaces';
  throw invalidOption(name, '(not shown)', accepted);
}

function digestOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
