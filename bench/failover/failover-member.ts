// A member of `openCluster` from any build. Its parent calls the functions of `tasks`.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ClusterOptions } from 'coxswain/cluster';
import { keepWriting, type StopWriter } from './steady-writer.ts';

export interface MemberSetup {
  readonly checkout: string;
  readonly options: ClusterOptions;
  /** True: it makes lease reads whenever it leads. */
  readonly usesLease: boolean;
}

export type MemberTasks = typeof tasks;

const LEASE_READ_MS = 50;

const { checkout, options, usesLease }: MemberSetup = JSON.parse(process.argv[2] ?? '');
const url = pathToFileURL(join(checkout, 'dist/cluster/index.js')).href;
const { openCluster }: typeof import('coxswain/cluster') = await import(url);
process.once('disconnect', () => process.exit());

const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: console.error };
const cluster = await openCluster({ ...options, logger });
await cluster.ready();
const keys = cluster.keys<number>('bench');
const leads = () => cluster.node?.status().role === 'leader';
const read = () => keys.get('worker', { consistency: 'lease' }).catch(quiet);
if (usesLease) setInterval(() => leads() && read(), LEASE_READ_MS);
if (options.readLeaseMs) setInterval(read, options.readLeaseMs / 5);

let stop: StopWriter | undefined;
const tasks = {
  leads,
  async write(): Promise<void> {
    stop = await keepWriting((n) => keys.set('follower', n));
  },
  stop: (faultMs: number) => (stop as StopWriter)(faultMs),
};
process.on('message', async ([name, faultMs]: [keyof MemberTasks, number]) => {
  process.send?.({ result: await tasks[name](faultMs) });
});
process.send?.({});
