// One row of the overload bench: three new members are throttled, and one client writes to them.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { ClusterClient } from 'coxswain/client';
import type { Store } from '../clients/stores.ts';
import { asciiKeyName, keyValue, NAMESPACE } from '../keys/workload.ts';
import { compileScript } from '../processes/compile-script.ts';
import { foldersIn } from '../processes/contenders.ts';
import { ownAuthorization } from '../processes/own-authorization.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { percentile } from '../report/statistics.ts';

export interface OverloadPlan {
  /** The share of a core that each member gets. */
  readonly share: number;
  readonly inFlight: number;
  /** A set with a reason has a log entry of its own. */
  readonly hasReason: boolean;
  readonly windowMs: number;
}

export interface OverloadResult {
  readonly seconds: number;
  /** The share of a core that a member has used, on average. */
  readonly usedShare: number;
  readonly confirmed: number;
  readonly failed: number;
  readonly p99Ms: number;
  readonly elections: number;
  readonly entries: number;
  /** The entries that no confirmed write has named as its own. */
  readonly wastedEntries: number;
}

interface MemberStatus {
  readonly term: number;
  readonly last: number;
  readonly revision: number;
}

const THROTTLE = new URL('./throttle.ts', import.meta.url);
const KEYS = 1000;
const START_TIMEOUT_MS = 60_000;
/** The time for members to finish what they have begun, once they run at full speed again. */
const SETTLE_MS = 500;

export async function measureOverload(
  store: Store,
  plan: OverloadPlan,
  root: string,
): Promise<OverloadResult> {
  const servers = await store.servers(foldersIn(root));
  const urls = servers.map(({ address }) => `http://${address}`);
  const throttle = await compileScript(THROTTLE, root);
  const group = new ProcessGroup();
  const throttling = new ProcessGroup();
  let writer: Writer | undefined;
  try {
    const pids = servers.map(({ args }) => group.startGuarded(store.program, args).pid);
    writer = await connectWriter(store.clientFolder, urls);
    const before = await statusOf(urls);
    const [startMs, startUs] = [performance.now(), group.cpuUs()];
    throttling.startGuarded(process.execPath, [throttle, ...[plan.share, ...pids].map(String)]);
    const { failed, times } = await write(writer, plan);
    const seconds = (performance.now() - startMs) / 1000;
    const usedShare = (group.cpuUs() - startUs) / 1e6 / seconds / pids.length;
    group.check();
    throttling.check();
    await throttling.end();
    for (const pid of pids) process.kill(pid, 'SIGCONT');
    await sleep(SETTLE_MS);
    const after = await statusOf(urls);
    const [confirmed, applied] = [times.length, after.revision - before.revision];
    if (applied < confirmed || applied > confirmed + failed) {
      throw new Error(`${confirmed} writes were confirmed, ${failed} failed, ${applied} applied`);
    }
    const entries = after.last - before.last;
    const wastedEntries = entries - writer.indexes.size;
    const [elections, p99Ms] = [after.term - before.term, percentile(times, 0.99)];
    return { seconds, usedShare, confirmed, failed, p99Ms, elections, entries, wastedEntries };
  } finally {
    await throttling.end();
    await writer?.client.close();
    await group.end();
  }
}

interface Writer {
  readonly client: ClusterClient;
  /** The log indexes of the confirmed writes. */
  readonly indexes: ReadonlySet<number>;
  set(n: number, hasReason: boolean): Promise<unknown>;
}

/** Resolves when the cluster has taken a first write. */
async function connectWriter(checkout: string, urls: readonly string[]): Promise<Writer> {
  const load = (entry: string) =>
    import(pathToFileURL(join(checkout, 'dist', entry, 'index.js')).href);
  const { connect }: typeof import('coxswain/client') = await load('client');
  const { KvClient }: typeof import('coxswain/kv') = await load('kv');
  const starting = await connect({ urls, requestTimeoutMs: START_TIMEOUT_MS });
  await new KvClient({ proposer: starting, namespace: NAMESPACE })
    .set('first', true)
    .finally(() => starting.close());
  const client = await connect({ urls });
  const keys = new KvClient<object>({ proposer: client, namespace: NAMESPACE });
  await keys.set('second', {});
  const indexes = new Set<number>();
  const propose = client.propose.bind(client);
  client.propose = async (command, options) => {
    const proposed = await propose(command, options);
    indexes.add(proposed.index);
    return proposed;
  };
  const set: Writer['set'] = (n, hasReason) =>
    keys.set(asciiKeyName(n % KEYS), keyValue(n, 100), hasReason ? { reason: 'bench' } : {});
  return { client, indexes, set };
}

/** Resolves when the window is over and every call has ended, with the latencies of the sets. */
async function write(writer: Writer, { hasReason, inFlight, windowMs }: OverloadPlan) {
  const endMs = performance.now() + windowMs;
  const times: number[] = [];
  let calls = 0;
  const caller = async () => {
    for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
      try {
        await writer.set(calls++, hasReason);
        times.push(performance.now() - startMs);
      } catch (error) {
        if ((error as { retryable?: boolean }).retryable !== true) throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
  return { times, failed: calls - times.length };
}

/** The highest numbers of all members. */
async function statusOf(urls: readonly string[]): Promise<MemberStatus> {
  const all = await Promise.all(
    urls.map(
      async (url) =>
        (await (
          await fetch(`${url}/v1/status`, { headers: ownAuthorization() })
        ).json()) as MemberStatus,
    ),
  );
  const highest = (name: keyof MemberStatus) => Math.max(...all.map((status) => status[name]));
  return { term: highest('term'), last: highest('last'), revision: highest('revision') };
}
