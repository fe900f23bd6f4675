// Times one till: its first copy, single changes, and its starts.
import { cpSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../report/statistics.ts';
import { type Deployment, type SitesProcess, startHub } from './deployment.ts';
import { CATALOGUE, type SiteSpec } from './site.ts';

export interface TillLoad {
  readonly products: number;
  /** In each direction. */
  readonly changes: number;
  readonly starts: number;
}

export type TillTimes = Readonly<Record<'copyMs' | 'liveMs' | 'startMs' | 'killedMs', number>>;

const PAUSE_MS = 100;

export async function measureTill(deployment: Deployment, load: TillLoad): Promise<TillTimes> {
  const { hub, url } = await startHub(deployment, ['till'], load.products);
  const spec = { ...deployment.site('till'), url };
  const till = deployment.start();
  await till.call('open', spec);
  const beganMs = performance.now();
  await till.call('catchUp');
  const copyMs = performance.now() - beganMs;
  await till.call('read', load.products - 1);
  const downMs = await timeChanges(hub, till, load.changes);
  const upMs = await timeChanges(till, hub, load.changes);
  await till.kill();
  // A till must also start offline. The hub keeps its port, but refuses all requests.
  await hub.call('close');
  const [killed, closed]: [number[], number[]] = [[], []];
  for (let round = 0; round < load.starts; round++) {
    const { folder } = deployment.site(`copy-${round}`);
    cpSync(spec.folder, folder, { recursive: true });
    killed.push((await timeStart(deployment, { ...spec, folder }, load.products)).ms);
    closed.push((await timeStart(deployment, { ...spec, folder }, load.products)).ms);
  }
  return { copyMs, liveMs: (downMs + upMs) / 2, startMs: median(closed), killedMs: median(killed) };
}

/** From the fork of a process until its first read. `bytes` is its resident memory then. */
export async function timeStart(
  deployment: Deployment,
  spec: SiteSpec,
  products: number,
): Promise<{ readonly ms: number; readonly bytes: number }> {
  const forkedMs = performance.now();
  const till = deployment.start();
  await till.call('open', spec);
  await till.call('read', products - 1);
  const ms = performance.now() - forkedMs;
  const { residentBytes: bytes } = await till.call('memory');
  await till.call('close');
  await till.kill();
  return { ms, bytes };
}

export async function timeChanges(
  from: SitesProcess,
  to: SitesProcess,
  count: number,
): Promise<number> {
  await to.call('watch', CATALOGUE);
  const delays: number[] = [];
  while (delays.length < count) {
    const edit = sleep(PAUSE_MS).then(() => from.call('edit', 0));
    const [seenMs, sentMs] = await Promise.all([to.call('nextChange'), edit]);
    delays.push(seenMs - sentMs);
  }
  return median(delays);
}
