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
import { measureTombstones } from './devices/measure-tombstones.ts';
import { measureUsedTill, type UsedCosts } from './devices/measure-used-till.ts';
import { hasPouchdb } from './devices/pouch-site.ts';
import { buildsOf } from './processes/builds.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import type { Cell } from './report/table.ts';

const LOAD = {
  products: 50_000,
  changes: 21,
  edited: 1000,
  backlog: 5000,
  deleted: [0, 50_000, 500_000],
  idleTills: 100,
  fleets: [10, 1000],
  orders: 500,
  idleMs: 25_000,
  settleMs: 3000,
};
const SMOKE_LOAD = {
  products: 20,
  changes: 1,
  edited: 2,
  backlog: 5,
  deleted: [0, 5],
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
/**
 * Each target is a ratio to the build in `--checkout`, which was set for release 0.7.0. Those of
 * the starts are for `FileVersionStore`.
 */
const USED_ROWS = [
  ['changeMs', 'a live change', 1.1],
  ['editMs', 'an offline edit, one by one', undefined],
  ['backlogMs', 'a change after a backlog', 0.25],
  ['someMs', 'start, some edited', 0.85],
  ['allMs', 'start, all edited', 0.55],
  ['allMiB', 'MiB after that start', 1.15],
] as const;
/**
 * The targets are ratios of the large fleet: to the small fleet, and to the build in `--checkout`.
 */
const HUB_ROWS = [
  ['orderBytes', 'bytes for one order', 1.1, undefined],
  ['orderCpuMs', 'cpu ms for one order', 2, 1.1],
  ['idleCpuMs', 'cpu ms in an idle second', undefined, undefined],
  ['holdCpuMs', 'cpu ms in a second of holding polls', undefined, 0.1],
  ['idleEntries', 'log entries while idle', undefined, 1],
  ['fewWaitsCpuMs', 'cpu ms to wait for a tenth of the devices', undefined, undefined],
  ['allWaitsCpuMs', 'cpu ms to wait for all devices', undefined, undefined],
] as const;
const MAX_WAITS_RATIO = 12;

type Part = (context: BenchContext, load: Load) => Promise<BenchReport>;

export const devices: Bench = benchOf('devices', [oneTill, usedTill, idleTills, fleets]);
export const usedDevice: Bench = benchOf('devices-used', [usedTill]);
export const deletingDevice: Bench = benchOf('devices-deleted', [deletingTill]);
export const hubOfDevices: Bench = benchOf('devices-hub', [fleets]);

function benchOf(name: string, parts: readonly Part[]): Bench {
  return {
    name,
    async run(context) {
      const { keys, smoke } = context.options;
      const usual = smoke ? SMOKE_LOAD : LOAD;
      const load = { ...usual, products: keys?.[0] ?? usual.products };
      const reports = [];
      for (const part of parts) reports.push(await part(context, load));
      return {
        tables: reports.flatMap(({ tables }) => tables),
        records: reports.flatMap(({ records }) => records),
      };
    },
  };
}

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

async function usedTill(context: BenchContext, load: Load): Promise<BenchReport> {
  const systems = systemsOf(context);
  // Beside another build, PouchDB would only double the time.
  if (hasPouchdb() && context.options.checkout === undefined)
    systems.push({ name: 'PouchDB', kind: 'pouchdb', build: process.cwd() });
  const { products } = load;
  const [edited, backlog] = [Math.min(load.edited, products), Math.min(load.backlog, products)];
  const usedLoad = { ...load, edited, backlog, starts: context.options.rounds };
  const records: (SiteSystem & UsedCosts)[] = [];
  for (const system of systems) {
    context.progress(`devices: a used till on ${system.name}`);
    const costs = await withDeployment(system, (sites) => measureUsedTill(sites, usedLoad));
    records.push({ ...system, ...costs });
  }
  const pouch = records.find(({ kind }) => kind === 'pouchdb');
  const rows = USED_ROWS.flatMap(([field, work, target]) =>
    records.map((each, at) => {
      const other = records.slice(at + 1).find(({ kind }) => kind === each.kind);
      const hasTarget = each.kind === 'store' || !work.startsWith('start');
      const [toPouch = ''] = ratioCells(
        each[field],
        each === pouch ? undefined : pouch?.[field],
        undefined,
      );
      return [
        work,
        each.name,
        formatNumber(each[field]),
        toPouch,
        ...ratioCells(each[field], other?.[field], hasTarget ? target : undefined),
      ];
    }),
  );
  const notes = [`some are ${edited} documents, and the backlog has ${backlog} offline edits`];
  const title = `devices: a used till with ${products} documents`;
  const columns = ['work', 'system', 'ms', '× PouchDB', '× --checkout', 'target'];
  return { tables: [{ title, columns, rows, notes }], records };
}

async function deletingTill(context: BenchContext, load: Load): Promise<BenchReport> {
  const records = [];
  for (const system of systemsOf(context).filter(({ kind }) => kind === 'cluster')) {
    context.progress(`devices: a till that deletes orders on ${system.name}`);
    const deleting = { ...load, starts: context.options.rounds };
    const costs = await withDeployment(system, (sites) => measureTombstones(sites, deleting));
    records.push(...costs.map((cost) => ({ ...system, ...cost })));
  }
  const rows = records.map(({ bytes, deleted, ms, name }) => {
    return [name, ...[deleted, ms, bytes / 2 ** 20].map((each) => formatNumber(each))];
  });
  const title = `devices: a till with ${load.products} documents that has deleted orders`;
  const columns = ['system', 'deleted orders', 'start, ms', 'MiB after the start'];
  return { tables: [{ title, columns, rows, notes: [] }], records };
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
    return [name, formatNumber(cpuMs), ...ratioCells(cpuMs, other?.cpuMs, 1.1)];
  });
  const title = `devices: ${load.idleTills} idle tills in one process`;
  const columns = ['system', 'cpu ms in a second', '× --checkout', 'target'];
  return { tables: [{ title, columns, rows, notes: [] }], records };
}

async function fleets(context: BenchContext, load: Load): Promise<BenchReport> {
  const [own, other] = systemsOf(context).filter(({ kind }) => kind === 'cluster');
  const measure = (system: SiteSystem, count: number) => {
    context.progress(`devices: a hub with ${count} devices on ${system.name}`);
    return withDeployment(system, (sites) => measureHub(sites, count, load));
  };
  const [small, large] = load.fleets as [number, number];
  const few = await measure(own as SiteSystem, small);
  const many = await measure(own as SiteSystem, large);
  const there = other && (await measure(other, large));
  const records: HubCosts[] = [few, many, ...(there ? [there] : [])];
  const rows = HUB_ROWS.map(([field, cost, toFew, toThere]) => [
    cost,
    ...[few, many].map((each) => formatNumber(each[field])),
    ...ratioCells(many[field], few[field] || undefined, toFew),
    there ? formatNumber(there[field]) : '',
    ...ratioCells(many[field], there?.[field] || undefined, toThere),
  ]);
  const perDevice = (field: 'usedBytes' | 'residentBytes') =>
    `${formatNumber((many[field] - few[field]) / (many.devices - few.devices) / 1000)} kB`;
  const notes = [
    'an order goes from a till to the hub, and on to the other till of its shop',
    'the hub and that shop are on disk; the other devices, which only poll, are in memory',
    'bytes include HTTP headers; what the idle hub costs in the same time is subtracted',
    `the waits for all cost ${formatRatio(many.allWaitsCpuMs / many.fewWaitsCpuMs)} × those ` +
      `for a tenth; to reach: at most ${MAX_WAITS_RATIO}`,
    `memory for each device: ${perDevice('usedBytes')} of heap and buffers, ` +
      `${perDevice('residentBytes')} resident`,
  ];
  const columns = [
    'cost',
    ...load.fleets.map((count) => `${count} devices`),
    'ratio',
    'target',
    '--checkout',
    '× --checkout',
    'target',
  ];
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
