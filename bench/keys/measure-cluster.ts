// Runs the steps of one plan on a new cluster, and adds the results to their rows.
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ProcessGroup } from '../processes/process-group.ts';
import type { StartKeyCluster } from './key-clusters.ts';
import type { KeyRow } from './key-tables.ts';

export type KeySystem = readonly [name: 'coxswain' | 'etcd', start: StartKeyCluster];

export async function measureCluster(
  rows: readonly KeyRow[],
  [name, start]: KeySystem,
  parent: string,
): Promise<void> {
  const group = new ProcessGroup();
  const folder = mkdtempSync(join(parent, name));
  try {
    const cluster = await start(group, folder);
    for (const row of rows) {
      const beforeUs = group.cpuUs();
      const result = await cluster[row.step.at].measure(row.step.load);
      group.check();
      row[name].push({ ...result, cpuUs: (group.cpuUs() - beforeUs) / result.answered });
    }
  } finally {
    await group.end();
    rmSync(folder, { recursive: true, force: true });
  }
}
