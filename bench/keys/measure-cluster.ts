// Runs the steps of one plan on new clusters, and adds the results to their rows.
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ProcessGroup } from '../processes/process-group.ts';
import type { StartKeyCluster } from './key-clusters.ts';
import type { KeyRow } from './key-tables.ts';

export type KeySystem = readonly [name: 'coxswain' | 'etcd', start: StartKeyCluster];

/** Several clusters run each step at the same time, so their rows must have the same steps. */
export async function measureClusters(
  plans: readonly (readonly [rows: readonly KeyRow[], system: KeySystem])[],
  parent: string,
): Promise<void> {
  const runs = plans.map(([rows, [name, start]]) => {
    return {
      rows,
      name,
      start,
      group: new ProcessGroup(),
      folder: mkdtempSync(join(parent, name)),
    };
  });
  try {
    const started = [];
    for (const run of runs)
      started.push({ ...run, cluster: await run.start(run.group, run.folder) });
    for (const [at, { step }] of runs[0]?.rows.entries() ?? []) {
      const measurements = started.map(async ({ cluster, group, name, rows }) => {
        const beforeUs = group.cpuUs();
        const result = await cluster[step.at].measure(step.load);
        group.check();
        rows[at]?.[name].push({ ...result, cpuUs: (group.cpuUs() - beforeUs) / result.answered });
      });
      await Promise.all(measurements);
    }
  } finally {
    for (const { folder, group } of runs) {
      await group.end();
      rmSync(folder, { recursive: true, force: true });
    }
  }
}
