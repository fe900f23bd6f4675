// Access control: decides which requests may see the data.
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { hostOf } from './exchange.ts';
import type { InspectorOptions } from './options.ts';

/** `static` means the files of the page, which are the same for every visitor. */
export type AccessScope = 'static' | 'data';

export interface AccessDenial {
  readonly status: 401 | 403;
  readonly text: string;
}

/** Returns undefined if the request is allowed. */
export type Guard = (
  request: IncomingMessage,
  subject: AccessScope,
) => Promise<AccessDenial | undefined>;

const BEARER = /^bearer +(?<token>\S+) *$/i;
const LOOPBACK_SOCKET = /^(::ffff:)?127\.\d+\.\d+\.\d+$|^::1$/;
const LOOPBACK_HOST = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])(:\d+)?$/i;
/** Behind a proxy every visitor seems to be on this machine. */
const PROXY_HEADERS = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

const ELSEWHERE: AccessDenial = {
  status: 403,
  text: 'This inspector accepts only local requests. The option `access` changes that.',
};
const UNKNOWN: AccessDenial = { status: 401, text: '' };

export function createGuard(access: InspectorOptions['access'] = 'loopback'): Guard {
  if (access === 'loopback') return async (request) => (isLocal(request) ? undefined : ELSEWHERE);
  if (typeof access === 'function') {
    return async (request) => ((await access(request)) === true ? undefined : UNKNOWN);
  }
  const digest = digestOf(access.token);
  return async ({ headers }, subject) => {
    // A browser cannot send a token before the page has loaded and prompted for it.
    if (subject === 'static') return undefined;
    const given = BEARER.exec(headers.authorization ?? '')?.groups?.['token'] ?? '';
    return timingSafeEqual(digestOf(given), digest) ? undefined : UNKNOWN;
  };
}

/**
 * Guards against DNS rebinding: another web site can point its own name at 127.0.0.1, and so reach
 * this server from a visitor's browser. Such a request has that site's name as its host.
 */
function isLocal(request: IncomingMessage): boolean {
  const { headers, socket } = request;
  return (
    LOOPBACK_SOCKET.test(socket.remoteAddress ?? '') &&
    LOOPBACK_HOST.test(hostOf(request) ?? '') &&
    PROXY_HEADERS.every((name) => headers[name] === undefined)
  );
}

function digestOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
