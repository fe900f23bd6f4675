// The machine of a soak test that logs its commands. It keeps the latest commands, fired timers and
// delivered messages, and reads them through an index. Each release stores their times differently.
import { defineMachine, type GivenContext, LargeMap, type MessageDone } from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import type { MachineEvent } from './journal.ts';
import type { Ledger } from './ledger.ts';

/** Enough for two minutes, so a process that was paused misses none. */
const KEPT_EVENTS = 1000;
/** A version adds this many times its number to the times that it stores. */
const SHIFT_MS = 1e9;

interface RecorderState {
  count: number;
  /** The number of messages that are not delivered yet. */
  undelivered: number;
  readonly events: LargeMap<MachineEvent>;
  /** The pending timers, by the id of the call that has set them. */
  readonly timers: Map<string, number>;
}

type NewEvent = Omit<MachineEvent, 'index' | 'number' | 'timeMs' | 'version'>;

const state = (): RecorderState => ({
  count: 0,
  undelivered: 0,
  events: new LargeMap([], { indexes: { number: { fields: ['number'], unique: true } } }),
  timers: new Map(),
});

function partsOf(version: number) {
  const record = (state: RecorderState, event: NewEvent, context: GivenContext) => {
    const number = ++state.count;
    const timeMs = context.timeMs + version * SHIFT_MS;
    state.events.set(`e${number}`, { ...event, number, timeMs, index: context.index, version });
    state.events.delete(`e${number - KEPT_EVENTS}`);
  };
  const commands = {
    command: (state: RecorderState, id: string, context: GivenContext) =>
      record(state, { kind: 'command', id }, context),
    setTimer(state: RecorderState, input: { id: string; delayMs: number }, context: GivenContext) {
      state.timers.set(input.id, context.after(input.delayMs, 'fire', input.id));
      record(state, { kind: 'set-timer', ...input }, context);
    },
    cancelTimer(state: RecorderState, input: { id: string; timer: string }, context: GivenContext) {
      const { id, timer } = input;
      const cancelled = context.cancel(state.timers.get(timer)) ? timer : undefined;
      if (cancelled !== undefined) state.timers.delete(timer);
      record(state, { kind: 'cancel-timer', id, cancelled }, context);
    },
    send(state: RecorderState, id: string, context: GivenContext) {
      context.enqueue('letter', id);
      state.undelivered++;
      record(state, { kind: 'send', id }, context);
    },
  };
  const fire = (state: RecorderState, id: string, context: GivenContext) => {
    state.timers.delete(id);
    record(state, { kind: 'fire', id }, context);
  };
  const done = (state: RecorderState, end: MessageDone<string, string>, context: GivenContext) => {
    state.undelivered--;
    record(state, { kind: 'delivered', id: end.input, receipt: end.result }, context);
  };
  const queries = {
    count: ({ count }: RecorderState) => count,
    newestIndex: ({ count, events }: RecorderState) => events.get(`e${count}`)?.index ?? 0,
    pending: ({ timers, undelivered }: RecorderState) => timers.size + undelivered,
    eventsAfter: ({ events }: RecorderState, gt: number): MachineEvent[] =>
      Array.from(events.range({ index: 'number', gt }), ([, event]) => {
        return { ...event, timeMs: event.timeMs - version * SHIFT_MS };
      }),
  };
  const letter = { attempts: 100, retryDelayMs: 200, done };
  return { state, commands, timers: { fire }, outbox: { letter }, queries };
}

const First = defineMachine(partsOf(1));

function migrate({ events }: RecorderState): void {
  for (const [key, event] of events) events.set(key, { ...event, timeMs: event.timeMs + SHIFT_MS });
}

export function recorderOf(version: number): typeof First {
  if (version === 1) return First;
  return defineMachine({
    ...partsOf(version),
    previous: recorderOf(version - 1),
    migrate,
  }) as never;
}

export type SoakCluster = Cluster<{ recorder: typeof First; ledger: Ledger }>;
