// A program that was written for 0.2.0. It must keep compiling, so never adapt it to a change.
import {
  type CommandContext,
  type CommandHandlers,
  type CoxswainError,
  defineMachine,
  type MachineDefinition,
  type Outcome,
  type TimerHandlers,
} from 'coxswain';
import { type Cluster, openCluster } from 'coxswain/cluster';
import type { ApiHandler } from 'coxswain/http';

type Tally = { count: number };

const commands = {
  add: (tally, amount: number, { timeMs }) => (tally.count += amount + timeMs),
} satisfies CommandHandlers<Tally>;
const timers: TimerHandlers<Tally> = { reset: (_, __, { after }) => after(1000, 'reset') };
const definition: MachineDefinition<Tally, typeof commands, Record<never, never>> = {
  state: () => ({ count: 0 }),
  version: 2,
  migrate: (tally, from, context) => ({ count: tally.count + from + context.index }),
  commands,
  timers,
};
export const Counter = defineMachine(definition);

// A test calls the functions of the machine with a context that it has built by hand.
const entry = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
const context: CommandContext = { ...entry, after: () => 1, cancel: () => false };
commands.add({ count: 0 }, 1, context);
timers['reset']?.({ count: 0 }, undefined as never, context);
definition.migrate?.({ count: 0 }, 1, context);
definition.migrate?.({ count: 0 }, 1, { ...entry, after: () => 1, cancel: () => false });
export const migrate: ((tally: Tally, from: number, given: CommandContext) => unknown) | undefined =
  definition.migrate;

export const handler: ApiHandler = Object.assign(() => undefined, {
  close() {},
  upgrade() {},
  warnIfUnguarded() {},
});

export const outcomes: readonly Outcome[] = ['not-applied', 'unknown'];
export const isSafeToRetry = (error: CoxswainError) => error.outcome === 'not-applied';

const cluster = await openCluster({ data: ':memory:', machines: { counter: Counter } });
export const count: number = await cluster.machines.counter.add(1);
export const quiet: Cluster = { ...cluster, ready: async () => undefined };
