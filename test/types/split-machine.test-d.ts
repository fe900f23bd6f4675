// A machine whose functions are declared apart keeps its types. So do `defaults` and `nulls`.
import {
  type CallsOf,
  defineMachine,
  functionsFor,
  LargeMap,
  type MessageDone,
  type MessageTypes,
} from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import { expectTypeOf } from 'vitest';
import { z } from 'zod';

type Issue = { size: number; due: Date | null };
const state = () => ({
  issues: new LargeMap<Issue>([], {
    indexes: { due: { fields: ['due'], nulls: 'last' }, size: null },
  }),
});
type State = ReturnType<typeof state>;
const { command, outbox, query, timers } = functionsFor<
  State,
  { close: string },
  { mail: { to: string } }
>();

const commands = {
  open: command(z.string().transform(Number), ({ issues }, size, { after, enqueue }) => {
    issues.set('a', { size, due: null });
    // @ts-expect-error: the timer is misspelt
    after(1, 'clsoe', 'a');
    // @ts-expect-error: the timer takes a string
    after(1, 'close', 1);
    // @ts-expect-error: the message is misspelt
    enqueue('mial', { to: 'ann' });
    return enqueue('mail', { to: 'ann' });
  }),
  clear: command(({ issues }) => issues.clear()),
  grow: command((_, by: number = 1) => by),
  double: command((_, by = 2) => by),
  shrink: command((_, by?: number) => by),
  remind: command((_, __, { after }) => after(1, 'close', 'a')),
  drop: { ...command(z.string(), ({ issues }, id) => issues.delete(id)), whenFull: true },
  touch: { since: 2, whenFull: true, run: command((_, id: string) => id) },
};
const queries = { undated: query(({ issues }) => issues.count({ index: 'due', equals: null })) };
const allTimers = timers({ close: ({ issues }, id) => issues.delete(id) });
const messages = outbox({ mail: { attempts: 3 } });
outbox({
  mail: { done: ({ issues }, { input }, { after }) => issues.size + after(1, 'close', input.to) },
});
const sent = outbox({
  mail: { done: (_, { result }: MessageDone<{ to: string }, number>) => result },
});
expectTypeOf<MessageTypes<typeof sent>['mail']['result']>().toBeNumber();
// @ts-expect-error: the message is misspelt
outbox({ mial: {} });
// @ts-expect-error: the timer is misspelt
timers({ clsoe() {} });

const First = defineMachine({ strict: true, state: () => ({ old: state().issues }), commands: {} });
const Tracker = defineMachine({
  state,
  previous: First,
  migrate: ({ old }) => ({ issues: old }),
  defaults: { issues: { size: 1 } },
  commands: { ...commands },
  queries,
  timers: allTimers,
  outbox: messages,
});

declare const calls: CallsOf<typeof Tracker>;
expectTypeOf(calls.open('1')).toEqualTypeOf<Promise<string>>();
expectTypeOf(calls.clear()).toEqualTypeOf<Promise<void>>();
expectTypeOf(calls.undated()).toEqualTypeOf<Promise<number>>();
expectTypeOf(calls.grow()).toEqualTypeOf<Promise<number>>();
void [
  calls.grow(2),
  calls.double(),
  calls.double(3),
  calls.shrink(),
  calls.shrink(2),
  calls.remind(),
];
// @ts-expect-error: the input is a number
void calls.grow('2');
// @ts-expect-error: the input has no default
void calls.touch();
// @ts-expect-error: the schema takes a string
void calls.drop(1);

declare const cluster: Cluster<{ tracker: typeof Tracker }>;
cluster.consume('tracker', 'mail', (mail) => void expectTypeOf(mail.to).toBeString());
// @ts-expect-error: the message is misspelt
cluster.consume('tracker', 'mial', () => undefined);

// @ts-expect-error: the field is misspelt
defineMachine({ strict: true, state, commands: {}, defaults: { issues: { sise: 1 } } });
// @ts-expect-error: the field is a number
defineMachine({ strict: true, state, commands: {}, defaults: { issues: { size: '1' } } });
