// Decides who may see the data.
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { hostOf } from './exchange.ts';
import type { InspectorOptions } from './options.ts';

/** `static` are the files of the page, which are the same for everybody. */
export type Subject = 'static' | 'data';

export interface Refusal {
  readonly status: 401 | 403;
  readonly text: string;
}

/** Returns undefined if the request is allowed. */
export type Guard = (request: IncomingMessage, subject: Subject) => Promise<Refusal | undefined>;

const BEARER = /^bearer +(?<token>\S+) *$/i;
const LOOPBACK_SOCKET = /^(::ffff:)?127\.\d+\.\d+\.\d+$|^::1$/;
const LOOPBACK_HOST = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])(:\d+)?$/i;
/** Behind a proxy every visitor seems to be on this machine. */
const PROXY_HEADERS = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

const ELSEWHERE: Refusal = {
  status: 403,
  text: 'This inspector answers only on its own machine. The option `access` changes that.',
};
const UNKNOWN: Refusal = { status: 401, text: '' };

export function createGuard(access: InspectorOptions['access'] = 'loopback'): Guard {
  if (access === 'loopback') return async (request) => (isLocal(request) ? undefined : ELSEWHERE);
  if (typeof access === 'function') {
    return async (request) => ((await access(request)) === true ? undefined : UNKNOWN);
  }
  const digest = digestOf(access.token);
  return async ({ headers }, subject) => {
    // A browser cannot send a token before the page has asked for it.
    if (subject === 'static') return undefined;
    const given = BEARER.exec(headers.authorization ?? '')?.groups?.['token'] ?? '';
    return timingSafeEqual(digestOf(given), digest) ? undefined : UNKNOWN;
  };
}

/**
 * Another web site can give its own name the address 127.0.0.1 and so reach this server from the
 * browser of somebody who visits it. Such a request has the name of that site as its host.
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
