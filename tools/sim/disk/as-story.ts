// Adapts a simulation of nodes on simulated disks to the shared command line.
import type { StorySearch } from '../story-command.ts';
import type { BrokenRule, NodesLine } from './nodes/index.ts';

interface SeedReport {
  readonly broken: BrokenRule | undefined;
  readonly simulatedMs: number;
  readonly checked: number;
  readonly counts: ReadonlyMap<string, number>;
}

export function asStory<Plan>(
  simulate: (plan: Plan, trace?: (line: NodesLine) => void) => Promise<SeedReport>,
): StorySearch<never, Plan>['simulate'] {
  return async (plan, _, print) => {
    const trace = print && ((line: NodesLine) => print(JSON.stringify(line)));
    const { broken, checked, counts, simulatedMs } = await simulate(plan, trace);
    return {
      broken: broken && `FAILED at ${Math.round(broken.atMs)} ms: ${broken.message}`,
      counts: {
        ...Object.fromEntries(counts),
        'cluster-seconds': Math.round(simulatedMs / 1000),
        'confirmed writes, found on every member': checked,
      },
    };
  };
}
