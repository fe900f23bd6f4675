// Matches a URL against the carrier's routes, wherever the carrier is mounted.
import type { SyncRoute } from './messages.ts';

const ROUTES: readonly string[] = ['', '/pull', '/push'] satisfies readonly SyncRoute[];

export interface RouteMatch {
  readonly route: SyncRoute;
  readonly query: string;
}

/**
 * Frameworks such as Express strip the mount path from `url`, and keep the full URL in `original`.
 * Returns undefined if the URL is not one of the carrier's.
 */
export function findRoute(
  path: string,
  url: string,
  original: string | undefined,
): RouteMatch | undefined {
  const [inside, query] = split(url);
  // `path` begins with a slash, so this compares whole segments.
  const isStripped = mountOf(split(original ?? url)[0], inside).endsWith(path);
  if (!isStripped && !inside.startsWith(path)) return undefined;
  const rest = isStripped ? inside : inside.slice(path.length);
  const route = rest.endsWith('/') ? rest.slice(0, -1) : rest;
  return isRoute(route) ? { route, query } : undefined;
}

/** The stripped prefix: `/api/sync` for `/api/sync/pull` and `/pull`, or `/api/sync` and `/`. */
function mountOf(original: string, inside: string): string {
  if (original.endsWith(inside)) return original.slice(0, original.length - inside.length);
  return inside === '/' ? original : '';
}

function split(url: string): readonly [path: string, query: string] {
  const at = url.indexOf('?');
  return at < 0 ? [url, ''] : [url.slice(0, at), url.slice(at + 1)];
}

function isRoute(text: string): text is SyncRoute {
  return ROUTES.includes(text);
}
