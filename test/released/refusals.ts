// The machines that refusals-2510727.json.gz was logged for, and how an entry of it is applied.
import type * as Coxswain from 'coxswain';
import { textOf } from './stores.ts';

/** Each command meets a rule that some version of the keys has changed. */
export function rulesOf({ defineMachine, LargeMap }: typeof Coxswain) {
  const long = 'x'.repeat(3000);
  const indexes = { code: 'code', city: { fields: [['address', 'city']] } };
  const filled = (options, ...values) =>
    new LargeMap(
      values.map((code, at) => [`k${at}`, { code }]),
      options,
    );
  const parts = {
    commands: {
      draw: (_, __, { random }) => random(),
      list: ({ rows }, index) => [...rows.range({ index })],
      index: (_, index) => new LargeMap([], { indexes: { index } }).size,
      addIndex: ({ rows }) => rows.addIndex('added', 'code'),
      count: () => filled({}, 1, 2).count(),
      nestedWrite({ rows }) {
        rows.set('n', { code: 1 });
        rows.update('n', (outer) => {
          rows.update('n', (inner) => void inner.code++);
          outer.other = 1;
        });
        return rows.get('n');
      },
      duplicate: () =>
        filled({ indexes: { [long.slice(0, 99)]: { fields: ['code'], unique: true } } }, 1, 1).size,
      mixedBound: () => [
        ...filled({ indexes: { code: 'code' } }, 1, 'a').range({ index: 'code', gte: 0 }),
      ],
      cursor(_, cursor) {
        const map = filled({ indexes: { code: 'code' } }, `${long}a`, `${long}b`);
        const range = map.range({ index: 'code', limit: 1, cursor });
        return [[...range].length, range.cursor];
      },
      send: (_, input, { enqueue }) => enqueue('mail', input),
      sendLater: (_, input, { after }) => after(1, 'remind', input),
      all: ({ rows, notes }) => ({ rows: [...rows].sort(), notes }),
    },
    queries: { size: ({ rows }) => rows.size },
    timers: { remind: ({ notes }, input, { enqueue }) => notes.push(enqueue('mail', input)) },
    outbox: { mail: { done: ({ notes }, { result }) => notes.push(result) } },
  };
  const rules = defineMachine({
    ...parts,
    state: () => ({ rows: new LargeMap([], { indexes }), notes: [] }),
  });
  const first = { state: () => ({ kept: 1, lost: 2 }), commands: { all: (state) => state } };
  const migrate = ({ kept }) => ({ kept });
  const forgetful = defineMachine({ ...first, previous: defineMachine(first), migrate });
  return new Map(Object.entries({ forgetful, rules }));
}

/** Without a command, the entry is a tick. Returns all that members must agree on. */
export async function applyEntry(machine, command, context): Promise<string[]> {
  const entry = { ...context, random: () => 1 / context.index };
  const result = await (command === undefined
    ? machine.tick(entry)
    : machine.apply(command, entry));
  return [textOf(result), await machine.digest(), String(machine.nextDeadlineMs())];
}
