// A hub and its devices, in real processes, on disk and over HTTP.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import {
  type SiteSystem,
  type SitesProcess,
  usageOf,
  withDeployment,
} from './devices/deployment.ts';
import { type HubCosts, measureHub, startTills } from './devices/measure-fleet.ts';
import { measureTill, type TillTimes } from './devices/measure-till.ts';
import { hasPouchdb } from './devices/pouch-site.ts';
import { buildsOf } from './processes/builds.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import type { Cell } from './report/table.ts';

const LOAD = {
  products: 50_000,
  changes: 21,
  idleTills: 100,
  fleets: [10, 1000],
  orders: 500,
  idleMs: 25_000,
  settleMs: 3000,
};
const SMOKE_LOAD = {
  products: 20,
  changes: 1,
  idleTills: 2,
  fleets: [2, 4],
  orders: 3,
  idleMs: 100,
  settleMs: 0,
};
type Load = typeof LOAD;

/** Each target is a ratio to PouchDB. */
const TILL_ROWS = [
  ['copyMs', 'first copy', 0.2],
  ['liveMs', 'a live change', 0.65],
  ['startMs', 'start until the first read', 2.3],
  ['killedMs', 'the same after kill -9', undefined],
] as const;
const IDLE_TARGET = 0.4;
/** Each target is a ratio to the small fleet. */
const HUB_ROWS = [
  ['orderBytes', 'bytes for one order', 1.1],
  ['orderCpuMs', 'cpu ms for one order', 2],
  ['idleCpuMs', 'cpu ms in an idle second', undefined],
] as const;
const OWN_CLUSTER: SiteSystem = { name: 'openCluster', kind: 'cluster', build: process.cwd() };

export const devices: Bench = {
  name: 'devices',
  async run(context) {
    const { keys, smoke } = context.options;
    const usual = smoke ? SMOKE_LOAD : LOAD;
    const load = { ...usual, products: keys?.[0] ?? usual.products };
    const reports = [];
    for (const part of [oneTill, idleTills, fleets]) reports.push(await part(context, load));
    return {
      tables: reports.flatMap(({ tables }) => tables),
      records: reports.flatMap(({ records }) => records),
    };
  },
};

function systemsOf({ options }: BenchContext): SiteSystem[] {
  return buildsOf(options).flatMap(({ folder: build, name }): SiteSystem[] => [
    { name: `${name}, FileVersionStore`, kind: 'store', build },
    { name: `${name}, openCluster`, kind: 'cluster', build },
  ]);
}

async function oneTill(context: BenchContext, load: Load): Promise<BenchReport> {
  const systems = systemsOf(context);
  if (hasPouchdb()) systems.push({ name: 'PouchDB', kind: 'pouchdb', build: process.cwd() });
  const records: (SiteSystem & TillTimes)[] = [];
  const tillLoad = { ...load, starts: context.options.rounds };
  for (const system of systems) {
    context.progress(`devices: one till on ${system.name}`);
    const times = await withDeployment(system, (sites) => measureTill(sites, tillLoad));
    records.push({ ...system, ...times });
  }
  const pouch = records.find(({ kind }) => kind === 'pouchdb');
  const rows = TILL_ROWS.flatMap(([field, work, target]) =>
    records.map((each) => [
      work,
      each.name,
      formatNumber(each[field]),
      ...ratioCells(each[field], each === pouch ? undefined : pouch?.[field], target),
    ]),
  );
  const notes = [
    pouch === undefined
      ? 'without PouchDB, which is not installed: npm ci --prefix bench/peers/pouchdb'
      : 'coxswain syncs each write to disk, and PouchDB does not',
    'only the starts are repeated in rounds; a live change is the mean of both directions',
  ];
  const title = `devices: one till with ${load.products} documents`;
  const columns = ['work', 'system', 'ms', '× PouchDB', 'target'];
  return { tables: [{ title, columns, rows, notes }], records };
}

/** All systems are idle during the same seconds, which saves time and treats them alike. */
async function idleTills(context: BenchContext, load: Load): Promise<BenchReport> {
  const systems = systemsOf(context);
  const measure = async (started: readonly SitesProcess[]): Promise<readonly number[]> => {
    const system = systems[started.length];
    if (system !== undefined) {
      context.progress(`devices: idle tills on ${system.name}`);
      return withDeployment(system, async (sites) =>
        measure([...started, await startTills(sites, load.idleTills)]),
      );
    }
    // The garbage of the start would otherwise be collected during the measurement.
    for (const each of started) await each.call('memory');
    await sleep(load.settleMs);
    const all = await Promise.all(started.map((each) => usageOf(each, () => sleep(load.idleMs))));
    return all.map(({ cpuMs, ms }) => (1000 * cpuMs) / ms);
  };
  const costs = await measure([]);
  const records = systems.map((system, at) => ({ ...system, cpuMs: costs[at] ?? Number.NaN }));
  const rows = records.map(({ cpuMs, kind, name }, at) => {
    const other = records.slice(at + 1).find((each) => each.kind === kind);
    return [name, formatNumber(cpuMs), ...ratioCells(cpuMs, other?.cpuMs, IDLE_TARGET)];
  });
  const title = `devices: ${load.idleTills} idle tills in one process`;
  const columns = ['system', 'cpu ms in a second', '× --checkout', 'target'];
  return { tables: [{ title, columns, rows, notes: [] }], records };
}

async function fleets({ progress }: BenchContext, load: Load): Promise<BenchReport> {
  const records: HubCosts[] = [];
  for (const count of load.fleets) {
    progress(`devices: a hub with ${count} devices`);
    records.push(await withDeployment(OWN_CLUSTER, (sites) => measureHub(sites, count, load)));
  }
  const [few, many] = records as [HubCosts, HubCosts];
  const rows = HUB_ROWS.map(([field, cost, target]) => [
    cost,
    ...records.map((each) => formatNumber(each[field])),
    ...ratioCells(many[field], few[field], target),
  ]);
  const perDevice = (field: 'usedBytes' | 'residentBytes') =>
    `${formatNumber((many[field] - few[field]) / (many.devices - few.devices) / 1000)} kB`;
  const notes = [
    'an order goes from a till to the hub, and on to the other till of its shop',
    'the hub and that shop are on disk; the other devices, which only poll, are in memory',
    'bytes include HTTP headers; what the idle hub costs in the same time is subtracted',
    `memory for each device: ${perDevice('usedBytes')} of heap and buffers, ` +
      `${perDevice('residentBytes')} resident`,
  ];
  const columns = ['cost', ...load.fleets.map((count) => `${count} devices`), 'ratio', 'target'];
  return { tables: [{ title: 'devices: the hub', columns, rows, notes }], records };
}

function ratioCells(
  value: number,
  reference: number | undefined,
  target: number | undefined,
): readonly (string | Cell)[] {
  if (reference === undefined) return ['', ''];
  const text = formatRatio(value / reference);
  const isMissed = target !== undefined && value / reference > target;
  return [isMissed ? { text: `▼ ${text}`, tone: 'bad' } : text, String(target ?? '')];
}
