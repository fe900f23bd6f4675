// One row of the sync bench: two sites in this process change the same objects while they are
// apart, and then merge them. The processor time is that of both sites.
import { setTimeout as sleep } from 'node:timers/promises';
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import { openNetwork } from './layout-network.ts';
import type { ConflictsResult, ConflictsSpec } from './row-types.ts';
import type { Site } from './sync-sites.ts';

const NAMESPACE = 'bench';
const LOOK_MS = 20;
const STUCK_MS = 300_000;

export async function measureConflicts(spec: ConflictsSpec): Promise<ConflictsResult> {
  await mergeAfterOutage({ keys: spec.warmKeys, fields: 10, versions: 2 });
  return mergeAfterOutage(spec);
}

async function mergeAfterOutage({
  fields,
  keys: count,
  versions,
}: Pick<ConflictsSpec, 'fields' | 'keys' | 'versions'>): Promise<ConflictsResult> {
  const { sites } = await openNetwork('memory', 2);
  const [busy, quiet] = sites as readonly Site[] as [Site, Site];
  const engines = sites.map(({ carrier, machine, name, proposer }) => {
    const receivers = [new VersionReceiver({ proposer, machine, namespace: NAMESPACE })];
    const others = sites.filter((other) => other.name !== name);
    const peers = others.map((other) => ({ site: other.name, addresses: [other.address] }));
    return new SyncEngine({ proposer, machine, receivers, carrier, peers });
  });
  const keys = Array.from({ length: count }, (_, at) => `object:${at}`);
  const rest = Array.from({ length: fields }, (_, at) => `"i${at}":0`).join();
  const write = async ({ proposer }: Site, changes: string) => {
    const content = Buffer.from(`{${changes},${rest}}`);
    for (const key of keys) {
      const writes = [{ namespace: NAMESPACE, key, content, contentType: 'application/json' }];
      await proposer.propose({ type: 'write', writes });
    }
  };
  try {
    await Promise.all(engines.map((engine) => engine.start()));
    await write(busy, '"busy":0,"quiet":0');
    await untilAllHave(sites, keys, '{"busy":0,');
    for (const engine of engines) engine.pause();
    await sleep(LOOK_MS);
    for (let at = 1; at <= versions; at++) await write(busy, `"busy":${at},"quiet":0`);
    await write(quiet, '"busy":0,"quiet":1');
    globalThis.gc?.();
    return await watchTurns(async () => {
      for (const engine of engines) engine.resume();
      await untilAllHave(sites, keys, `{"busy":${versions},`, '"quiet":1');
      for (const engine of engines) await engine.waitForAll();
    });
  } finally {
    await Promise.all(engines.map((engine) => engine.close()));
  }
}

/** Each key is read until it has the texts, and then no more, so that the wait costs little. */
async function untilAllHave(sites: readonly Site[], keys: readonly string[], ...texts: string[]) {
  const untilMs = performance.now() + STUCK_MS;
  for (const { machine, name } of sites) {
    for (const key of keys) {
      const contentOf = () => Buffer.from(machine.siteLog.latest(NAMESPACE, key)?.content ?? []);
      while (!texts.every((text) => contentOf().includes(text))) {
        if (performance.now() > untilMs) throw new Error(`${key} at ${name} lacks ${texts}`);
        await sleep(LOOK_MS);
      }
    }
  }
}

/** A turn counts with the lesser of its real time and its processor time, which has all threads. */
export async function watchTurns(work: () => Promise<void>): Promise<ConflictsResult> {
  const read = () => {
    const { system, user } = process.cpuUsage();
    return { cpuMs: (system + user) / 1000, ms: performance.now() };
  };
  const first = read();
  let [last, longestTurnMs] = [first, 0];
  const look = () => {
    const now = read();
    longestTurnMs = Math.max(longestTurnMs, Math.min(now.cpuMs - last.cpuMs, now.ms - last.ms));
    last = now;
  };
  const timer = setInterval(look, 1);
  await work().finally(() => clearInterval(timer));
  look();
  return { cpuMs: last.cpuMs - first.cpuMs, longestTurnMs };
}
