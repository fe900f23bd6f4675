// Measures what the names of a large archive cost a member: at its start, for a backup, and when a
// seventh of the files expire. All names are the member's own, which is the worst case.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import type { BackupStore } from 'coxswain/maintenance';
import type { Bench } from './bench.ts';
import { findAddresses } from './processes/addresses.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';

const DAY_MS = 86_400_000;
const KEEP = 7;
const quiet = () => undefined;

export const archiveNames: Bench = {
  name: 'archive-names',
  async run({ options }) {
    const counts = options.smoke ? [200, 2000] : [20_000, 200_000];
    // The first run also compiles the code.
    await measure(counts[0] ?? 0);
    const records = [];
    for (const names of counts) {
      const rounds = [];
      for (let round = 0; round < options.rounds; round++) rounds.push(await measure(names));
      const longestTurnMs = Math.max(...rounds.map((each) => each.longestTurnMs));
      records.push({ names, longestTurnMs, cpuMs: median(rounds.map(({ cpuMs }) => cpuMs)) });
    }
    const leastMs = records[0]?.cpuMs ?? 1;
    const table = {
      title: 'archive-names: a member lists its archive, makes a backup, and removes old files',
      columns: ['names', 'longest turn ms', 'CPU ms', 'CPU ÷ first row'],
      rows: records.map(({ cpuMs, longestTurnMs, names }) =>
        [names, longestTurnMs, cpuMs, cpuMs / leastMs].map((value) => formatNumber(value)),
      ),
      notes: ['the goals: no turn over 50 ms, and at most 12 times the CPU time'],
    };
    return { tables: [table], records };
  },
};

async function measure(count: number) {
  const data = mkdtempSync(join(tmpdir(), 'coxswain-names-'));
  const [address] = await findAddresses(1);
  const names: string[] = [];
  let removed = 0;
  let stop: ReturnType<typeof watchTurns> | undefined;
  const to: BackupStore = {
    put: async (name, content) => buffer(content).then(() => names.push(name)),
    list: async () => names.slice(),
    remove: async () => removed++,
    async listPrefix(prefix) {
      if (names.length === 0) await addWeek(names, prefix, count);
      stop ??= watchTurns();
      return names.slice();
    },
  };
  const backups = { to, everyMs: DAY_MS, keep: KEEP, logEveryMs: 10_000 };
  // The invented files end after the member's log, which the member reports as an error.
  const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
  const member = await openCluster({ data, members: `a=${address}`, backups, logger });
  try {
    const signal = AbortSignal.timeout(120_000);
    while (stop === undefined || removed < Math.floor(count / KEEP) - 20)
      await setTimeout(5, 0, { signal });
    return stop();
  } finally {
    await member.close();
    rmSync(data, { recursive: true, force: true });
  }
}

async function addWeek(names: string[], prefix: string, count: number): Promise<void> {
  const startMs = Date.now() - KEEP * DAY_MS;
  const add = (days: number, ending: string) => {
    const stamp = new Date(startMs + days * DAY_MS).toISOString().replace(/[-:]/g, '');
    names.push([prefix, stamp, ending].join(''));
  };
  for (let day = 0; day < KEEP; day++) add(day, '.backup');
  for (let at = 0; at < count; at++) {
    add((KEEP * at) / count, `_${10 * at + 1}-${10 * at + 10}.log`);
    if (at % 10_000 === 0) await setTimeout(0);
  }
}

function watchTurns() {
  const start = process.cpuUsage();
  let [lastMs, longestTurnMs] = [performance.now(), 0];
  const look = () => {
    longestTurnMs = Math.max(longestTurnMs, performance.now() - lastMs);
    lastMs = performance.now();
  };
  const timer = setInterval(look, 1).unref();
  return () => {
    look();
    clearInterval(timer);
    const { system, user } = process.cpuUsage(start);
    return { longestTurnMs, cpuMs: (system + user) / 1000 };
  };
}
