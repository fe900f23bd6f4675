// Access control: decides which requests may see the data.

import type { IncomingMessage } from 'node:http';
import { bearerCheck, isLocalRequest } from '../http/common/index.ts';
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

const ELSEWHERE: AccessDenial = {
  status: 403,
  text: 'This inspector accepts only local requests. The option `access` changes that.',
};
const UNKNOWN: AccessDenial = { status: 401, text: '' };

export function createGuard(access: InspectorOptions['access'] = 'loopback'): Guard {
  if (access === 'loopback')
    return async (request) => (isLocalRequest(request) ? undefined : ELSEWHERE);
  if (typeof access === 'function') {
    return async (request, subject) =>
      (await access(request, subject)) === true ? undefined : UNKNOWN;
  }
  const hasToken = bearerCheck(access.token);
  return async (request, subject) => {
    // A browser cannot send a token before the page has loaded and prompted for it.
    if (subject === 'static') return undefined;
    return hasToken(request) ? undefined : UNKNOWN;
  };
}
