// A machine whose outbox follows the newest rules, and which a test drives entry by entry.

import { Readable } from 'node:stream';
import { replayMachine } from 'coxswain';
import { withIndexScope } from '../../../src/machines/index.ts';
import type { Untyped } from './bank.ts';

export const ERROR = { name: 'Error', message: 'no', code: undefined };

export function drivenOutbox(definition: Untyped, origin = 'birth shop') {
  const machine = replayMachine(definition);
  machine.runner = { name: 'shop', fired: () => undefined, threw: () => undefined };
  const entry = { index: 0, term: 1, timeMs: 0, machineVersion: 1, random: () => 0, origin };
  const rules = { isRevised: true };
  const scope = {
    warn() {},
    supports: () => rules.isRevised,
    admit: () => undefined,
    defer: () => undefined,
  };
  const step = (run) => withIndexScope(scope, run, { ...entry, index: ++entry.index }) as Untyped;
  const apply = (call) => step((context) => machine.apply(call, context))[1];
  const request = (fields: object) => apply(['', 1, fields]);
  const exchange = (more: object = {}) => {
    const lease = { consumer: 'a', sequence: entry.index, leaseMs: 1000 };
    return request({ type: 'exchange', name: 'charge', ...lease, ended: [], room: 0, ...more });
  };
  return {
    machine,
    entry,
    rules,
    apply,
    request,
    exchange,
    send: (input: unknown, key?: string, name = 'charge') =>
      apply(definition.call('send', [name, input, key])),
    tick: () => step((context) => machine.tick(context)),
    take: (room: number, more?: object): Untyped[] => exchange({ room, ...more }).handed,
    end: (handed: Untyped[], how: string, value: unknown, more?: object) => {
      const ended = handed.map(([number, attempt, id]) => [number, attempt, how, value, id]);
      return exchange({ ended, ...more });
    },
    change: (type: string, id: string) =>
      request({ type, id, after: 0, limit: 1, inAnyState: true }).change,
    dead: () => request({ type: 'dead', after: 0, limit: 1000 }).messages,
    restore: (chunks: Iterable<Uint8Array>) => machine.restore(Readable.from([...chunks])),
  };
}
