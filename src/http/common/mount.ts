// Finds the part of a URL that belongs to a handler, wherever that handler is mounted.
import type { IncomingMessage, ServerResponse } from 'node:http';

/** A request with the fields that frameworks add. */
export interface FrameworkRequest extends IncomingMessage {
  /** The URL before the mount path was stripped. */
  readonly originalUrl?: string;
  /** The result of a body parser. */
  readonly body?: unknown;
}

/** A request listener for `createServer` from node:http, which is also Express middleware. */
export type NodeHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  next?: (error?: unknown) => void,
) => void;

export interface MountedPath {
  /** What follows the handler's own path. It is neither decoded nor normalised. */
  readonly rest: string;
  readonly query: string;
}

const SCHEME_AND_AUTHORITY = /^https?:\/\/[^/?#]*\/?/i;

/** The path and query of a request target, which may be a whole URL (RFC 9112, 3.2.2). */
export function originForm(target: string): string {
  return target.startsWith('/') ? target : target.replace(SCHEME_AND_AUTHORITY, '/');
}

/**
 * Frameworks such as Express strip the mount path from `url`, and keep the full URL in `original`.
 * Returns undefined if the URL does not begin with `path`.
 */
export function pathUnder(
  path: string,
  url: string,
  original: string | undefined,
): MountedPath | undefined {
  const [inside, query] = split(url);
  // `path` begins with a slash, so this compares whole segments.
  const isStripped = mountOf(split(original ?? url)[0], inside).endsWith(path);
  if (!isStripped && !inside.startsWith(path)) return undefined;
  return { rest: isStripped ? inside : inside.slice(path.length), query };
}

/** The stripped prefix: `/api/sync` for `/api/sync/pull` and `/pull`, or `/api/sync` and `/`. */
function mountOf(original: string, inside: string): string {
  if (original.endsWith(inside)) return original.slice(0, original.length - inside.length);
  return inside === '/' ? original : '';
}

function split(target: string): readonly [path: string, query: string] {
  const url = originForm(target);
  const at = url.indexOf('?');
  return at < 0 ? [url, ''] : [url.slice(0, at), url.slice(at + 1)];
}
