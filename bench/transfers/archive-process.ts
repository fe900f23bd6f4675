// Writes or reads an archive of transfers: archive-process.ts write|read ROOT TRANSFERS
// After reading, it prints an `ArchiveTimes` as JSON.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { machineHistory, recover } from 'coxswain/maintenance';
import { findAddresses } from '../processes/addresses.ts';
import { ACCOUNTS, bankOf } from './bank.ts';

export type ArchiveTimes = Record<string, { readonly ms: number; readonly cpuMs: number }>;

const IN_FLIGHT = 64;
const [mode, root = '', count] = process.argv.slice(2);
const [folder, transfers] = [join(root, 'backups'), Number(count)];

async function write(): Promise<void> {
  mkdirSync(folder);
  const members = (await findAddresses(3)).map((address, at) => ({ id: `m${at}`, address }));
  const backups = { folder, everyMs: 2 ** 40, keep: 9, logEveryMs: 1000 };
  const options = { members, backups, machines: { bank: bankOf('plain') } };
  const all = await Promise.all(
    members.map(({ id }) => openCluster({ ...options, id, data: join(root, id) })),
  );
  // A later backup would spare the restore some of the transfers.
  const hasBackup = ({ id }: { id: string }) =>
    readdirSync(folder).some((name) => name.startsWith(id) && name.endsWith('.backup'));
  const signal = AbortSignal.timeout(60_000);
  while (!members.every(hasBackup)) await setTimeout(20, undefined, { signal });
  const leader = all.find(({ node }) => node?.status().role === 'leader') ?? all[0];
  for (let first = 0; first < transfers; first += IN_FLIGHT) {
    const calls = Array.from({ length: Math.min(IN_FLIGHT, transfers - first) }, (_, at) => {
      const from = (first + at) % ACCOUNTS;
      return leader?.machines.bank.transfer({ from, to: (7 * from + 1) % ACCOUNTS, cents: 1 });
    });
    await Promise.all(calls);
  }
  await Promise.all(all.map((member) => member.close()));
}

async function countHistory(path?: string): Promise<number> {
  let records = 0;
  for await (const _ of machineHistory(folder, { machine: 'bank', path: path ?? '' })) records++;
  return records;
}

async function read(): Promise<ArchiveTimes> {
  const data = mkdtempSync(join(root, 'new-'));
  const works = {
    restore: () => recover(folder, data, { cluster: 'restored', id: 'a', address: 'a' }),
    'history of one row': () => countHistory('accounts/7'),
    'history of all rows': async () => {
      const found = await countHistory();
      if (found < transfers) throw new Error(`the archive has ${found} of ${transfers} transfers`);
    },
  };
  const times: ArchiveTimes = {};
  for (const [name, work] of Object.entries(works)) {
    const [startMs, start] = [performance.now(), process.cpuUsage()];
    await work();
    const { system, user } = process.cpuUsage(start);
    times[name] = { ms: performance.now() - startMs, cpuMs: (system + user) / 1000 };
  }
  rmSync(data, { recursive: true });
  return times;
}

if (mode === 'write') await write();
else console.log(JSON.stringify(await read()));
