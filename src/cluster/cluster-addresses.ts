// The addresses by which a process knows its cluster before that cluster has answered.
import { resolve } from 'node:path';
import type { ConnectOptions } from '../client/index.ts';
import type { ClusterSettings } from './options/settings.ts';

/** The URLs have been checked. */
export function workerAddresses({ urls }: ConnectOptions): readonly string[] {
  const list = typeof urls === 'string' ? (urls.match(/[^\s,]+/g) ?? []) : urls;
  return list.map((url) => new URL(url).href.replace(/\/+$/, ''));
}

/** Many clusters have the default name, and a sole member may have the default address. */
export function memberAddresses({ folder, listed, name }: ClusterSettings): readonly string[] {
  const place = listed.length > 1 || folder === undefined ? '' : resolve(folder);
  return listed.map(({ address, id }) => JSON.stringify([name, address ?? id, place]));
}
