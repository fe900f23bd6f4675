// Routes a request, wherever the inspector is mounted.
import type { IncomingMessage } from 'node:http';
import { originForm } from '../http/common/index.ts';

/** A request with the field that Express adds. */
interface Mounted extends IncomingMessage {
  /** The URL before the mount path was stripped. */
  readonly originalUrl?: string;
}

export type InspectorRoute =
  | { readonly to: 'file'; readonly name: string }
  | { readonly to: 'events' }
  | {
      readonly to: 'view';
      readonly name: 'keys.json' | 'changes.json' | 'locks.json' | 'jobs.json';
      readonly query: string;
    }
  | { readonly to: 'act'; readonly action: string; readonly member: string }
  | { readonly to: 'redirect'; readonly location: string }
  | { readonly to: 'nowhere' };

const FILES: readonly string[] = [
  'page.js',
  'page.css',
  'editor.css',
  'machines.css',
  'playground.html',
  'playground.js',
];
const NOWHERE: InspectorRoute = { to: 'nowhere' };

/**
 * The last path segment names the resource. A framework that passes `next` has stripped the mount
 * path, and any other path is left to its other handlers.
 */
export function findRoute(request: Mounted, hasNext: boolean): InspectorRoute {
  const url = originForm(request.url ?? '/');
  const path = pathOf(url);
  if (hasNext && path.lastIndexOf('/') > 0) return NOWHERE;
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (FILES.includes(name)) return { to: 'file', name };
  if (name === 'events') return { to: 'events' };
  if (
    name === 'keys.json' ||
    name === 'changes.json' ||
    name === 'locks.json' ||
    name === 'jobs.json'
  ) {
    return { to: 'view', name, query: url.slice(path.length) };
  }
  if (name === 'act') {
    const query = new URLSearchParams(url.slice(path.length));
    return { to: 'act', action: query.get('action') ?? '', member: query.get('member') ?? '' };
  }
  if (name === '')
    return (
      redirectOf(originForm(request.originalUrl ?? path)) ?? { to: 'file', name: 'index.html' }
    );
  // Without a trailing slash, the page's relative URLs would resolve outside the mount path.
  return (hasNext ? undefined : redirectOf(path)) ?? NOWHERE;
}

function redirectOf(url: string): InspectorRoute | undefined {
  const path = pathOf(url);
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (name === '' || name.includes('.')) return undefined;
  // Relative, so it never leads to another host.
  return { to: 'redirect', location: `./${name}/` };
}

function pathOf(url: string): string {
  return url.split(/[?#]/, 1)[0] ?? '';
}
