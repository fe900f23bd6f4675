// Workers that watch, and report how long after its command the last watcher had each change:
// watching-workers.ts URLS WORKERS WATCHERS one|different
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, openCluster } from 'coxswain/cluster';
import type { ProcessLoad, ProcessResult, Readiness } from '../processes/messages.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { median } from '../report/statistics.ts';
import { Stamps, sharedNowMs } from './stamps.ts';

const [urls = '', workers = '', watchers = '', queries = ''] = process.argv.slice(2);
/** By the time of a command: the delay of the last watcher that has seen it, or a later one. */
const delays = new Map<number, number>();
/** The last result of each watcher. */
const seen: number[] = [];

async function follow(watch: AsyncIterable<number>, watcher: number): Promise<void> {
  for await (const atMs of watch) {
    if (!delays.has(atMs)) delays.set(atMs, 0);
    for (const sentMs of delays.keys()) {
      const isNews = sentMs > (seen[watcher] ?? 0) && sentMs <= atMs;
      if (isNews) delays.set(sentMs, sharedNowMs() - sentMs);
    }
    seen[watcher] = atMs;
  }
}

async function open(): Promise<Readiness> {
  const options = { urls: urls.split(','), machines: { stamps: Stamps } };
  const clusters: Cluster<typeof options.machines>[] = [];
  for (let count = 0; count < Number(workers); count++) clusters.push(await openCluster(options));
  const watches = Array.from({ length: Number(watchers) }, (_, at) => at).flatMap((at) => {
    const input = queries === 'one' ? 0 : process.pid * Number(watchers) + at;
    return clusters[at % clusters.length]?.machines.stamps.last.watch(input) ?? [];
  });
  for (const { value } of await Promise.all(watches.map((watch) => watch.next()))) {
    seen.push(value ?? 0);
  }
  for (const [at, watch] of watches.entries()) void follow(watch, at);
  return {};
}

async function report({ settleMs }: ProcessLoad): Promise<ProcessResult> {
  do await sleep(settleMs);
  while (new Set(seen).size > 1 || delays.size === 0);
  const all = [...delays.values()];
  const maxMs = Math.max(...all);
  return { perSecond: 0, p50Ms: median(all), p99Ms: maxMs, maxMs, answered: all.length };
}

await serveMeasurements(open(), report);
