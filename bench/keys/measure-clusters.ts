// Runs the steps of one plan on new clusters, and adds the results to their rows.
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ProcessGroup } from '../processes/process-group.ts';
import type { StartKeyCluster } from './key-clusters.ts';
import type { KeyRow } from './key-tables.ts';

export type KeySystem = readonly [name: 'coxswain' | 'etcd', start: StartKeyCluster];

/**
 * All systems run at once, and take turns at each step: `windows` times if it is warm. The speed of
 * a shared machine changes within a minute, so only windows that are close can be compared.
 */
export async function measureClusters(
  rows: readonly KeyRow[],
  systems: readonly KeySystem[],
  parent: string,
  windows: number = 1,
): Promise<void> {
  const groups: ProcessGroup[] = [];
  const folder = mkdtempSync(join(parent, 'clusters'));
  try {
    const running = [];
    for (const [name, start] of systems) {
      const group = new ProcessGroup();
      groups.push(group);
      running.push({ name, group, cluster: await start(group, mkdtempSync(join(folder, name))) });
    }
    for (const row of rows) {
      for (let left = row.step.phase === 'warm' ? windows : 1; left > 0; left--) {
        for (const { cluster, group, name } of running) {
          const beforeUs = group.cpuUs();
          const result = await cluster[row.step.at].measure(row.step.load);
          group.check();
          row[name].push({ ...result, cpuUs: (group.cpuUs() - beforeUs) / result.answered });
        }
      }
    }
  } finally {
    await Promise.all(groups.map((group) => group.end()));
    rmSync(folder, { recursive: true, force: true });
  }
}
