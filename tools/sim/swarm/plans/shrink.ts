// Makes a failing plan small, by delta debugging. Each attempt is a whole run, so large cuts come
// first, and no plan is run twice.
import { CLUSTER_WIDE, INSTANT, type Plan, type PlannedEvent } from './plan.ts';

const SHORT_MS = 1000;

/**
 * Resolves with a plan that fails, and from which no single event or feature can be removed. Once
 * `isOutOfTime` returns true, it resolves with the smallest failing plan so far.
 */
export async function shrink(
  plan: Plan,
  fails: (plan: Plan) => Promise<boolean>,
  isOutOfTime: () => boolean = () => false,
): Promise<Plan> {
  let best = plan;
  const tried = new Set([JSON.stringify(plan)]);
  const attempt = async (change: Partial<Plan>): Promise<boolean> => {
    const candidate = { ...best, ...change };
    const json = JSON.stringify(candidate);
    if (tried.has(json) || isOutOfTime()) return false;
    tried.add(json);
    if (await fails(candidate)) best = candidate;
    return best === candidate;
  };
  const remove = async (list: 'events' | 'features', items: readonly unknown[]): Promise<void> => {
    const rest = best[list].filter((item) => !items.includes(item));
    if ((await attempt({ [list]: rest })) || items.length <= 1) return;
    const half = Math.floor(items.length / 2);
    await remove(list, items.slice(half));
    await remove(list, items.slice(0, half));
  };
  for (let before: Plan | undefined; before !== best;) {
    before = best;
    await attempt({ size: Math.min(best.size, 3) });
    await remove('events', best.events);
    await remove('features', best.features);
    // Simplifying costs several runs for each event, so it waits until nothing can be removed.
    if (before !== best) continue;
    for (const at of best.events.keys()) {
      for (const simplify of SIMPLIFICATIONS) {
        await attempt({ events: best.events.with(at, simplify(best.events[at] as PlannedEvent)) });
      }
    }
  }
  return best;
}

const SIMPLIFICATIONS: readonly ((event: PlannedEvent) => PlannedEvent)[] = [
  (event) => ({ ...event, waits: false }),
  (event) =>
    INSTANT.includes(event.kind) ? event : { ...event, forMs: Math.min(event.forMs, SHORT_MS) },
  (event) => {
    const isPlain = CLUSTER_WIDE.includes(event.kind) || event.target === 'leader';
    return isPlain ? event : { ...event, target: 'follower' };
  },
];
