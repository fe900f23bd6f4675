// Many workers in one process, each of which follows one namespace: live-readers.ts URL …
import { setTimeout as sleep } from 'node:timers/promises';
import { type LiveKeys, openCluster } from 'coxswain/cluster';
import type { ProcessResult } from '../processes/messages.ts';
import { ownAuthorization } from '../processes/own-authorization.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { timeChanges, type WatchLoad } from './time-changes.ts';

const LIST_ATTEMPTS = 10;
const urls = process.argv.slice(2);

/** `answered` is the number of readers that a follower lists with the last change. */
async function measure(load: WatchLoad): Promise<ProcessResult> {
  const writer = (await openCluster({ urls })).keys<number>('app');
  await writer.set('watched', 0);
  const lives: LiveKeys<number>[] = [];
  while (lives.length < load.clients) lives.push(await (await openCluster({ urls })).live('app'));
  const arrivals = () =>
    lives.map((live) => new Promise((resolve) => live.once('change', resolve)));
  const result = await timeChanges(load, arrivals, (change) => writer.set('watched', change));
  return { ...result, answered: await countListed(load.clients) };
}

/** Readers report with their next heartbeat. A build without the list has 0. */
async function countListed(expected: number): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(`${urls.at(-1)}/v1/readers/app`, { headers: ownAuthorization() });
    if (response.status === 404) return 0;
    const { readers } = (await response.json()) as { readers: { isCurrent: boolean }[] };
    const listed = readers.filter(({ isCurrent }) => isCurrent).length;
    if (listed >= expected || attempt === LIST_ATTEMPTS) return listed;
    await sleep(500);
  }
}

await serveMeasurements(Promise.resolve({}), measure);
