// The state machine of a soak test. It keeps a list of the latest commands and fired timers.
import { defineMachine } from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import type { MachineEvent } from './journal.ts';

/** Enough for two minutes, so a process that was paused misses none. */
const KEPT_EVENTS = 1000;

interface RecorderState {
  count: number;
  readonly events: MachineEvent[];
  /** The pending timers, by the id of the call that has set them. */
  readonly timers: Map<string, number>;
}

function record(state: RecorderState, event: Omit<MachineEvent, 'number'>): void {
  state.events.push({ ...event, number: ++state.count });
  if (state.events.length > KEPT_EVENTS) state.events.shift();
}

export const Recorder = defineMachine({
  state: (): RecorderState => ({ count: 0, events: [], timers: new Map() }),
  commands: {
    command: (state, id: string, { timeMs }) => record(state, { kind: 'command', id, timeMs }),
    setTimer(state, { delayMs, id }: { id: string; delayMs: number }, context) {
      state.timers.set(id, context.after(delayMs, 'fire', id));
      record(state, { kind: 'set-timer', id, timeMs: context.timeMs, delayMs });
    },
    cancelTimer(state, { id, timer }: { id: string; timer: string }, context) {
      const cancelled = context.cancel(state.timers.get(timer)) ? timer : undefined;
      if (cancelled !== undefined) state.timers.delete(timer);
      record(state, { kind: 'cancel-timer', id, timeMs: context.timeMs, cancelled });
    },
  },
  timers: {
    fire(state, id: string, { timeMs }) {
      state.timers.delete(id);
      record(state, { kind: 'fire', id, timeMs });
    },
  },
  queries: {
    count: ({ count }) => count,
    pendingTimers: ({ timers }) => timers.size,
    eventsAfter: ({ events }, after: number) => events.filter(({ number }) => number > after),
  },
});

export type SoakCluster = Cluster<{ recorder: typeof Recorder }>;
