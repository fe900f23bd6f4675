// A machine whose log has the effects that version 18 of the keys has added to change sets.
import { defineMachine } from 'coxswain';
import { checksumOfInput } from '../../src/machines/envelopes/call-checksum.ts';

export const Bills = defineMachine({
  state: () => [],
  commands: {
    bill(_, { id, dateMs }, { at, enqueue }) {
      at(dateMs, 'close', id);
      return { id: enqueue('invoice', id, { id }), cents: 5n };
    },
    cancel: (_, id, { cancel }) => cancel(id),
  },
  timers: { close: (closed, id) => closed.push(id) },
  outbox: { invoice: {} },
});

export const entryAt = (index: number, wallMs = 1000 + index) => ({
  index,
  term: 1,
  timeMs: index,
  wallMs,
  machineVersion: 1,
});

export function keyed(key: string, name: string, input: unknown) {
  const call = Bills.call(name, input);
  return [...call, [], [key, checksumOfInput(call)]];
}

/** The checksum depends on every kind of value in it. */
export const billOf = (id: string) => ({
  id,
  dateMs: 5000,
  more: [null, true, -1.5, 2n, new Date(3), new Map([['é', new Set([4])]]), Uint8Array.of(5)],
  long: ['x'.repeat(300)],
});

/** keyed-calls-0.9.json has the result, with the change sets in MessagePack. */
export function saveKeyedCalls(encode: (value: unknown) => Uint8Array) {
  const machine = Bills.create();
  const calls = [
    keyed('one', 'bill', billOf('a')),
    keyed('two', 'bill', billOf('b')),
    keyed('three', 'cancel', 'a'),
  ];
  const sets = calls.map((call, at) => {
    const set = machine.record(call, entryAt(at + 1));
    machine.commit(set, entryAt(at + 1));
    return Buffer.from(encode(set)).toString('hex');
  });
  const save = () => Buffer.concat([...machine.snapshot()]).toString('hex');
  const snapshot = save();
  machine.contents.records.blank();
  return { sets, snapshot, purged: save(), digest: machine.digest() };
}
