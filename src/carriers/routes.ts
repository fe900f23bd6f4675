// Matches a URL against the carrier's routes, wherever the carrier is mounted.
import { pathUnder } from '../http/common/index.ts';
import type { SyncRoute } from './messages.ts';

const ROUTES: readonly string[] = ['', '/pull', '/push'] satisfies readonly SyncRoute[];

export interface RouteMatch {
  readonly route: SyncRoute;
  readonly query: string;
}

/** Returns undefined if the URL is not one of the carrier's. */
export function findRoute(
  path: string,
  url: string,
  original: string | undefined,
): RouteMatch | undefined {
  const mounted = pathUnder(path, url, original);
  if (mounted === undefined) return undefined;
  const { query, rest } = mounted;
  const route = rest.endsWith('/') ? rest.slice(0, -1) : rest;
  return isRoute(route) ? { route, query } : undefined;
}

function isRoute(text: string): text is SyncRoute {
  return ROUTES.includes(text);
}
