// Many clients in one process, each with its own connection, that watch one key: watchers.ts URL …
import { type ClusterClient, connect } from 'coxswain/client';
import { KvClient } from 'coxswain/kv';
import type { ProcessResult } from '../processes/messages.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { timeChanges, type WatchLoad } from './time-changes.ts';

const KEY = 'watched';
const urls = process.argv.slice(2);

function keysOf(proposer: ClusterClient): KvClient<number> {
  return new KvClient({ proposer, machine: proposer.feed, namespace: 'app' });
}

async function measure(load: WatchLoad): Promise<ProcessResult> {
  const writer = keysOf(await connect({ urls }));
  const { revision: after } = await writer.set(KEY, 0);
  const watches: AsyncIterator<unknown>[] = [];
  while (watches.length < load.clients) {
    const keys = keysOf(await connect({ urls }));
    watches.push(keys.watch({ key: KEY }, { after }));
  }
  const arrivals = () => watches.map((watch) => watch.next());
  return timeChanges(load, arrivals, (change) => writer.set(KEY, change));
}

await serveMeasurements(Promise.resolve({}), measure);
