// Many clients in one process, each with its own connection, that watch one key: watchers.ts URL …
import { setTimeout as sleep } from 'node:timers/promises';
import { type ClusterClient, connect } from 'coxswain/client';
import { KvClient } from 'coxswain/kv';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { percentile } from '../report/statistics.ts';

export interface WatchLoad extends ProcessLoad {
  readonly changes: number;
}

const KEY = 'watched';
/** The first changes are not measured, because the code is not optimised yet. */
const WARM_UP_CHANGES = 5;

const urls = process.argv.slice(2);

function keysOf(proposer: ClusterClient): KvClient<number> {
  return new KvClient({ proposer, machine: proposer.feed, namespace: 'app' });
}

/** The times are from the call of `set` until the last client has the change. */
async function measure({ changes, clients, settleMs }: WatchLoad): Promise<ProcessResult> {
  const writer = keysOf(await connect({ urls }));
  const { revision: after } = await writer.set(KEY, 0);
  const watches: AsyncIterator<unknown>[] = [];
  while (watches.length < clients) {
    const keys = keysOf(await connect({ urls }));
    watches.push(keys.watch({ key: KEY }, { after }));
  }
  const times: number[] = [];
  for (let change = 1; change <= WARM_UP_CHANGES + changes; change++) {
    const arrivals = Promise.all(watches.map((watch) => watch.next()));
    await sleep(settleMs);
    const startMs = performance.now();
    await Promise.all([writer.set(KEY, change), arrivals]);
    if (change > WARM_UP_CHANGES) times.push(performance.now() - startMs);
  }
  times.sort((a, b) => a - b);
  const [p50Ms, p99Ms] = [percentile(times, 0.5), percentile(times, 0.99)];
  return { perSecond: 0, p50Ms, p99Ms, maxMs: Math.max(...times), answered: changes };
}

await serveMeasurements(Promise.resolve({}), measure);
