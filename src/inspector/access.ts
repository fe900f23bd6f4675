// Access control: decides which requests may see the data.

import type { IncomingMessage } from 'node:http';
import { ensureGenerated } from '../host/index.ts';
import { bearerCheck } from '../http/common/index.ts';
import type { InspectorOptions } from './options.ts';

/** `static` means the files of the page, which are the same for every visitor. */
export type AccessScope = 'static' | 'data';

/** Resolves with true if the request is allowed. */
export type Guard = (request: IncomingMessage, subject: AccessScope) => Promise<boolean>;

/** Throws ERR_INVALID_OPTION. */
export function createGuard(access: InspectorOptions['access']): Guard {
  if (typeof access === 'function') {
    return async (request, subject) => (await access(request, subject)) === true;
  }
  const hasToken = bearerCheck(access?.token ?? ensureGenerated('token'));
  // A browser cannot send a token before the page has loaded and prompted for it.
  return async (request, subject) => subject === 'static' || hasToken(request);
}
