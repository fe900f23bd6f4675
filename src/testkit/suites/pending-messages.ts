// Ends the pending messages of a machine in a suite, as its consumers would.
import {
  type AttemptEnd,
  type ExchangeReply,
  type HandedMessage,
  libraryCommand,
  type MachineBase,
  type MachineReply,
  openReply,
  unwrap,
  wrap,
} from '../../machines/index.ts';
import type { DrivenMachine } from './driven-machine.ts';

export type SampleHandlers = Readonly<Record<string, (input: never) => unknown>>;

/** A `done` may enqueue another message each time. */
const MAX_ROUNDS = 20;
const ROOM = 100;
const FAILURE = { name: 'FinalError', message: 'the handler has given up', code: undefined };

export function messageNamesOf({ machine }: DrivenMachine): readonly string[] {
  return (machine as Partial<MachineBase>).outbox?.map(({ name }) => name) ?? [];
}

/**
 * Returns a function that describes how the two builds differ in the number of messages that they
 * have enqueued since this call. No message may end meanwhile.
 */
export function watchEnqueued(
  earlier: DrivenMachine,
  later: DrivenMachine,
  changed: readonly string[],
): () => string | undefined {
  const pendingIn = ({ machine }: DrivenMachine, name: string) =>
    (machine as Partial<MachineBase>).outbox?.find((it) => it.name === name)?.pending ?? 0;
  const starts = messageNamesOf(earlier)
    .filter((name) => !changed.includes(name))
    .map((name) => [name, pendingIn(earlier, name), pendingIn(later, name)] as const);
  return () => {
    for (const [name, one, other] of starts) {
      const [before, after] = [pendingIn(earlier, name) - one, pendingIn(later, name) - other];
      if (before === after) continue;
      return `the number of new messages '${name}' is ${after}, but ${before} in the earlier build`;
    }
    return undefined;
  };
}

/** `name` is that of a message or a timer. */
export function hasDeadLetter({ machine }: DrivenMachine, name: string): boolean {
  const { outbox = [] } = machine as Partial<MachineBase>;
  return outbox.some((counts) => counts.name === name && counts.dead > 0);
}

/** Without a handler for its name, a message that is `done` has the result undefined. */
export async function endMessages(
  driven: DrivenMachine,
  how: 'done' | 'failed',
  handlers: SampleHandlers,
  names: readonly string[] = messageNamesOf(driven),
): Promise<void> {
  for (let round = 0, isBusy = true; isBusy && round < MAX_ROUNDS; round++) {
    isBusy = false;
    for (const name of names) {
      const ended = await handle(driven, name, how, handlers);
      if (ended.length === 0) continue;
      await exchange(driven, name, ended, 0);
      isBusy = true;
    }
  }
}

/**
 * Ends only the messages that can run now, and none that those enqueue. It takes the same number of
 * entries in every build, so that `done` and `failed` see the same times. A handler may return a
 * new ID each time, so all machines get the first result for each message.
 */
export async function endReadyMessages(
  machines: readonly DrivenMachine[],
  names: readonly string[],
  how: 'done' | 'failed',
  handlers: SampleHandlers,
): Promise<void> {
  const results = new Map<number, unknown>();
  for (const driven of machines) {
    const ends = new Map<string, readonly AttemptEnd[]>();
    for (const name of names) ends.set(name, await handle(driven, name, how, handlers, results));
    for (const [name, ended] of ends) await exchange(driven, name, ended, 0);
  }
}

async function handle(
  driven: DrivenMachine,
  name: string,
  how: 'done' | 'failed',
  handlers: SampleHandlers,
  results = new Map<number, unknown>(),
): Promise<readonly AttemptEnd[]> {
  const ended: AttemptEnd[] = [];
  for (const [number, attempt, , , input] of await exchange(driven, name, [], ROOM)) {
    if (how === 'failed') ended.push([number, attempt, 'final', FAILURE]);
    else {
      const handler = Object.hasOwn(handlers, name) ? handlers[name] : undefined;
      if (!results.has(number)) results.set(number, await handler?.(unwrap(input) as never));
      ended.push([number, attempt, 'done', wrap(results.get(number), 'result')]);
    }
  }
  return ended;
}

async function exchange(
  driven: DrivenMachine,
  name: string,
  ended: readonly AttemptEnd[],
  room: number,
): Promise<readonly HandedMessage[]> {
  const lease = { consumer: name, sequence: driven.index, leaseMs: 10_000 };
  const reply = await driven.apply(
    libraryCommand({ type: 'exchange', name, ...lease, ended, room }),
  );
  return (openReply('outbox', reply as MachineReply) as ExchangeReply | undefined)?.handed ?? [];
}
