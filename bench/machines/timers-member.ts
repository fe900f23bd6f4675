// A member from `openCluster` with default options, whose machine holds many timers:
// timers-member.ts FOLDER ADDRESS ALL ADDRESSES
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { defineMachine } from 'coxswain';
import type { ProcessResult } from '../processes/messages.ts';
import { measureLoad, serveMeasurements } from '../processes/serve-loads.ts';
import { openMachines } from './open-machines.ts';
import type { TimersLoad } from './timers.ts';

const [SEATS, SET_AT_ONCE, DAY_MS] = [1000, 2000, 86_400_000];
/** The time for setting 1,000 timers, so that all of a burst are set before they are due. */
const BURST_MS = 30;

const Seats = defineMachine({
  state: () => ({ timers: new Map<number, number>(), fired: 0, dueMs: 0 }),
  commands: {
    /** Replaces a timer by one that is due somewhere among those that are pending. */
    hold({ timers }, seat: number, context) {
      context.cancel(timers.get(seat));
      timers.set(seat, context.after(DAY_MS * (1 + context.random()), 'release', `seat ${seat}`));
    },
    fill(_state, count: number, context) {
      for (let at = 0; at < count; at++) {
        context.after(DAY_MS * (1 + context.random()), 'release', `other ${at}`);
      }
    },
    burst(state, { count, inMs }: { count: number; inMs: number }, context) {
      if (state.dueMs === 0) state.dueMs = context.timeMs + inMs;
      const delayMs = state.dueMs - context.timeMs;
      for (let at = 0; at < count; at++) context.after(delayMs, 'release', `other ${at}`);
    },
  },
  timers: { release: (state, _seat: string) => state.fired++ },
  queries: { fired: ({ fired }) => fired },
});

const { cluster, settle } = await openMachines({ seats: Seats });
const { seats } = cluster.machines;
const delays = monitorEventLoopDelay({ resolution: 5 });
const NOTHING = { perSecond: 0, p50Ms: 0, p99Ms: 0, maxMs: 0, answered: 0 };
let calls = 0;

async function set(timers: number, some: (count: number) => Promise<void>): Promise<ProcessResult> {
  for (let left = timers; left > 0; left -= SET_AT_ONCE) await some(Math.min(left, SET_AT_ONCE));
  return NOTHING;
}

/** `maxMs` is the longest block from now until all timers have fired. */
async function observe({ timers }: TimersLoad): Promise<ProcessResult> {
  let firstMs: number | undefined;
  delays.enable();
  for await (const fired of seats.fired.watch()) {
    if (fired > 0) firstMs ??= performance.now();
    if (fired === timers) break;
  }
  const perSecond = (1000 * timers) / (performance.now() - (firstMs ?? 0));
  return { ...NOTHING, perSecond, maxMs: delays.max / 1e6 };
}

const steps = {
  fill: ({ timers }: TimersLoad) => set(timers, (count) => seats.fill(count)),
  burst: ({ timers }: TimersLoad) =>
    set(timers, (count) => seats.burst({ count, inMs: 2000 + (BURST_MS * timers) / 1000 })),
  hold: (load: TimersLoad) => measureLoad(() => seats.hold(calls++ % SEATS), load),
  observe,
};
await serveMeasurements(settle(), (load: TimersLoad) => steps[load.step](load));
