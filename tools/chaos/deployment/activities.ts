// The loops of the load. Each repeats one step, and each failure of a step is a finding.
import { setTimeout } from 'node:timers/promises';
import type { DeployedSite } from './deployed-site.ts';

interface Activity {
  readonly kind: string;
  steps: number;
  longestMs: number;
}

const LOOK_MS = 50;

export class Activities {
  readonly #site: DeployedSite;
  readonly #all: Activity[] = [];
  readonly #loops: Promise<void>[] = [];
  #isRunning = true;

  constructor(site: DeployedSite) {
    this.#site = site;
  }

  /** `step` gets a rising number, and must have a timeout of its own. */
  repeat(kind: string, pauseMs: number, step: (count: number) => Promise<void>): void {
    const activity = { kind, steps: 0, longestMs: 0 };
    const loop = async () => {
      for (; this.#isRunning; await setTimeout(pauseMs)) {
        const startedMs = performance.now();
        await step(activity.steps + 1).catch((error) => this.#site.find(`${kind}: ${error}`));
        activity.longestMs = Math.max(activity.longestMs, performance.now() - startedMs);
        activity.steps++;
      }
    };
    this.#all.push(activity);
    this.#loops.push(loop());
  }

  /** Resolves when each loop has both begun and ended a step. */
  async advance(): Promise<void> {
    const goals = new Map(this.#all.map((activity) => [activity, activity.steps + 2]));
    for (const [activity, goal] of goals) while (activity.steps < goal) await setTimeout(LOOK_MS);
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  lines(): readonly string[] {
    return Array.from(
      Map.groupBy(this.#all, ({ kind }) => kind),
      ([kind, group]) => {
        const steps = group.reduce((sum, each) => sum + each.steps, 0);
        const longestMs = Math.max(...group.map((each) => each.longestMs));
        return `${kind}: ${steps} times, the longest in ${(longestMs / 1000).toFixed(1)} s`;
      },
    );
  }
}

/** Rejects unless the condition is met within `ms`. */
export async function within(
  ms: number,
  failure: string,
  isSo: () => boolean | Promise<boolean>,
): Promise<void> {
  for (const endMs = performance.now() + ms; !(await isSo()); await setTimeout(LOOK_MS)) {
    if (performance.now() > endMs) throw new Error(`${failure} after ${ms / 1000} s`);
  }
}
