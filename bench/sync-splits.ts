// Measures how long a split blocks a site, beside the command `epoch` on the same keys. Both rename
// the site's latest writes, and must find them among all of its keys.
import { type KvCommand, KvMachine } from 'coxswain/kv';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';

const MAX_RATIO = 1.5;
const CONTENT = Buffer.alloc(100, 'x');

export const syncSplits: Bench = {
  name: 'sync-splits',
  async run({ options: { rounds, smoke }, progress }: BenchContext): Promise<BenchReport> {
    const keys = smoke ? 200 : 1_000_000;
    const site = new RenamingSite(await KvMachine.create({ site: 'eu@1' }));
    const records = [];
    // A second epoch gives each key a longer context, as a second site that writes the key does.
    for (const [writers, renamed] of [
      [1, 100],
      [2, 100],
      [2, keys / 10],
    ] as const) {
      if (writers > site.writers) site.fill(keys);
      const record = { writers, renamed, epochMs: [] as number[], splitMs: [] as number[] };
      for (let round = 1; round <= rounds; round++) {
        progress(`sync-splits, round ${round}: ${renamed} of ${keys} keys`);
        record.epochMs.push(site.measure('epoch', renamed));
        record.splitMs.push(site.measure('split', renamed));
      }
      records.push(record);
    }
    const table = {
      title: `sync: a split among ${keys} keys`,
      columns: ['writers of each key', 'renamed keys', 'split ms', 'epoch ms', '× epoch'],
      rows: records.map(({ epochMs, renamed, splitMs, writers }) => [
        ...[writers, renamed].map(String),
        ...[splitMs, epochMs].map((times) => formatNumber(median(times))),
        formatRatio(medianRatio(splitMs, epochMs)),
      ]),
      notes: [`to reach: a split of 100 keys takes at most ${MAX_RATIO} × the command epoch`],
    };
    return { tables: [table], records };
  },
};

class RenamingSite {
  writers = 0;
  readonly #machine: KvMachine;
  #index = 0;
  #term = 2;
  #keys = 0;
  /** Each measurement takes the next keys, so that their histories are equally long. */
  #next = 0;

  constructor(machine: KvMachine) {
    this.#machine = machine;
  }

  fill(keys: number): void {
    this.writers++;
    this.#keys = keys;
    this.#apply(this.#epochAt(this.#machine.revision));
    this.#write(keys);
  }

  /** Writes `count` keys in a new run, and returns the time in ms that renaming them takes. */
  measure(how: 'epoch' | 'split', count: number): number {
    const { siteLog } = this.#machine;
    const { lineage, revision, site } = siteLog;
    // Another copy of the site has continued the last run.
    const lines = { [site]: { head: revision + 1, runs: lineage?.lines[site]?.runs ?? [] } };
    this.#term++;
    this.#write(count);
    const split = { type: 'configure', settings: {}, lineage: { lines } } as const;
    const startMs = performance.now();
    this.#apply(how === 'split' ? split : this.#epochAt(revision));
    const ms = performance.now() - startMs;
    if (siteLog.site === site) throw new Error(`the ${how} has renamed nothing`);
    return ms;
  }

  #epochAt(since: number): KvCommand {
    const epoch = this.#index.toString(16).padStart(16, 'e');
    return { type: 'epoch', from: this.#machine.siteLog.site, epoch, since, cluster: 'bench' };
  }

  #write(count: number): void {
    for (let left = count; left > 0; left -= 100) {
      const writes = Array.from({ length: Math.min(left, 100) }, () => {
        return { namespace: 'shop', key: `key ${this.#next++ % this.#keys}`, content: CONTENT };
      });
      this.#apply({ type: 'write', writes });
    }
  }

  #apply(command: KvCommand): void {
    const { version: machineVersion } = this.#machine;
    const entry = { index: ++this.#index, term: this.#term, timeMs: Date.now(), machineVersion };
    const result = this.#machine.apply(command, { ...entry, random: Math.random });
    if (!result.ok) throw new Error(`refused: ${JSON.stringify(result)}`);
  }
}
