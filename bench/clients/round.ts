// One round of the clients bench: new clusters of all stores run at once, and get the same calls.
//
// The stores take turns wherever a rate is measured. The speed of a shared machine changes within
// a minute, so only windows that are close can be compared. Phases that leave the machine nearly
// idle, and those that only prepare, run for all stores at once.
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientLoad } from './client.ts';
import type { RowName } from './row-names.ts';
import { RunningStore } from './running-store.ts';
import type { Store } from './stores.ts';

export interface Sample {
  readonly table: 'rate' | 'cpu' | 'footprint';
  readonly row: string;
  readonly store: string;
  readonly value: number;
}

export interface RoundPlan {
  readonly rows: ReadonlySet<RowName>;
  readonly keys: number;
  readonly smoke: boolean;
  /** The path of `client.ts` as JavaScript. */
  readonly clientScript: string;
  readonly folder: string;
}

type Calls = Pick<ClientLoad, 'operation'> & Partial<ClientLoad>;

/** Long values come last, because they replace the short ones. */
const WARM_ROWS: readonly (readonly [RowName, title: string, Calls])[] = [
  ['set-1', 'set, 1 in flight', { operation: 'set' }],
  ['set-64', 'set, 64 in flight', { operation: 'set', clients: 64 }],
  ['get-1', 'get, 1 in flight', { operation: 'get' }],
  ['get-64', 'get, 64 in flight', { operation: 'get', clients: 64 }],
  ['set-2kb', 'set, 64 in flight, 2 kB', { operation: 'set', clients: 64, valueBytes: 2000 }],
];

const TIMES_MS = {
  /** The pause before memory or idle time is measured. */
  rest: 1000,
  idle: 4000,
  paced: 8000,
  young: 4000,
  /** V8 optimizes the path of a single set only after thousands of them. */
  warmUp: 14_000,
  rowWarmUp: 1500,
  settle: 100,
  window: 750,
};
const SMOKE_MS = 20;
/** Divides the 200 ms between two paced sets among the stores, so that their sets do not meet. */
const STAGGER_MS = 50;

export async function measureRound(stores: readonly Store[], plan: RoundPlan): Promise<Sample[]> {
  const folder = mkdtempSync(join(plan.folder, 'round'));
  const running = stores.map((store) => new RunningStore(store));
  try {
    return await new Round(running, { ...plan, folder }).run();
  } finally {
    await Promise.all(running.map((store) => store.end()));
    rmSync(folder, { recursive: true, force: true });
  }
}

class Round {
  readonly #stores: readonly RunningStore[];
  readonly #plan: RoundPlan;
  readonly #samples: Sample[] = [];

  constructor(stores: readonly RunningStore[], plan: RoundPlan) {
    this.#stores = stores;
    this.#plan = plan;
  }

  async run(): Promise<Sample[]> {
    const { keys, rows } = this.#plan;
    const warmRows = WARM_ROWS.filter(([name]) => rows.has(name));
    const needsWarmUp = warmRows.length > 0 || rows.has('idle-warm');
    await this.#start();
    if (rows.has('memory')) await this.#memory('empty');
    if (rows.has('idle-young')) await this.#idle('young');
    if (rows.has('paced')) await this.#paced();
    if (rows.has('set-young')) {
      const load = { operation: 'set', windowMs: this.#ms('young') } as const;
      await this.#inTurn('set, 1 in flight, first 4 s', load, this.#stores);
    }
    if (needsWarmUp || rows.has('memory')) await this.#atOnce({ operation: 'fill', clients: 64 });
    if (rows.has('memory')) await this.#memory(`${keys} keys`);
    if (needsWarmUp) {
      // The leader may have changed during the fill.
      await this.#atOnce({ operation: 'connect' });
      await this.#atOnce({ operation: 'set', windowMs: this.#ms('warmUp') });
    }
    if (rows.has('idle-warm')) await this.#idle('warm');
    for (const [, title, calls] of warmRows) {
      await this.#atOnce({ ...calls, windowMs: this.#ms('rowWarmUp') });
      const load = { ...calls, settleMs: this.#ms('settle'), windowMs: this.#ms('window') };
      await this.#inTurn(title, load, [...this.#stores, ...[...this.#stores].reverse()]);
    }
    return this.#samples;
  }

  async #start(): Promise<void> {
    const { clientScript, folder, rows } = this.#plan;
    for (const store of this.#stores) {
      await store.start(clientScript, mkdtempSync(join(folder, 'store')));
      await store.measure(this.#load({ operation: 'connect' }));
      const row = 'start of 3 servers until the first write: processor time, ms';
      if (rows.has('start')) this.#add('footprint', row, store, store.serversCpuUs() / 1000);
    }
  }

  async #memory(content: string): Promise<void> {
    await sleep(this.#ms('rest'));
    for (const store of this.#stores) {
      this.#add('footprint', `memory of a server, ${content}: MB`, store, store.residentMb());
    }
  }

  async #idle(age: string): Promise<void> {
    await sleep(this.#ms('rest'));
    const measure = async (store: RunningStore) => {
      const [beforeUs, startMs] = [store.serversCpuUs(), performance.now()];
      await sleep(this.#ms('idle'));
      const percent = percentOfCore(store.serversCpuUs() - beforeUs, startMs);
      this.#add('footprint', `3 idle servers, ${age}: % of a core`, store, percent);
    };
    await Promise.all(this.#stores.map(measure));
  }

  async #paced(): Promise<void> {
    const load = this.#load({ operation: 'paced set', windowMs: this.#ms('paced') });
    const measure = async (store: RunningStore, at: number) => {
      await sleep(at * STAGGER_MS);
      const startMs = performance.now();
      const { cpuUs, p50Ms } = await store.measure(load);
      const percent = percentOfCore(cpuUs, startMs);
      this.#add('footprint', '5 sets a second, young: median latency, ms', store, p50Ms);
      this.#add('footprint', '5 sets a second, young: % of a core', store, percent);
    };
    await Promise.all(this.#stores.map(measure));
  }

  async #inTurn(row: string, calls: Calls, order: readonly RunningStore[]): Promise<void> {
    for (const store of order) {
      const { answered, cpuUs, perSecond } = await store.measure(this.#load(calls));
      this.#add('rate', row, store, perSecond);
      this.#add('cpu', row, store, cpuUs / answered);
    }
  }

  async #atOnce(calls: Calls): Promise<void> {
    await Promise.all(this.#stores.map((store) => store.measure(this.#load(calls))));
  }

  #load(calls: Calls): ClientLoad {
    const { keys } = this.#plan;
    return { keys, valueBytes: 100, clients: 1, settleMs: 0, windowMs: 0, ...calls };
  }

  #ms(phase: keyof typeof TIMES_MS): number {
    return this.#plan.smoke ? SMOKE_MS : TIMES_MS[phase];
  }

  #add(table: Sample['table'], row: string, { name }: RunningStore, value: number): void {
    this.#samples.push({ table, row, store: name, value });
  }
}

function percentOfCore(cpuUs: number, sinceMs: number): number {
  return (100 * cpuUs) / (1000 * (performance.now() - sinceMs));
}
