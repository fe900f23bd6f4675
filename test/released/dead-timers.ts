// A machine whose log has everything that version 14 of the keys has added to change sets.
import { defineMachine } from 'coxswain';
import { libraryCommand, MIGRATE } from '../../src/machines/index.ts';

export const holdsOf = (hasBug: boolean, define = defineMachine) =>
  define({
    transactional: true,
    state: () => [],
    commands: {
      hold: (_, id, { after, enqueue }) => [after(0, 'expire', id), enqueue('mail', id)],
      cancel: (_, timer, { cancel }) => cancel(timer),
      step: (_, __, { index }) => index,
    },
    queries: { expired: (expired) => [...expired] },
    timers: {
      expire(expired, id) {
        if (hasBug) throw Object.assign(new TypeError('no account'), { stack: 'TypeError' });
        expired.push(id);
      },
    },
    outbox: { mail: {} },
  });

export async function deadLettersOf(cluster) {
  const letters = [];
  for await (const letter of cluster.deadMessages('holds').list()) letters.push(letter);
  return letters;
}

export const entryAt = (index: number) => ({ index, term: 1, timeMs: index, machineVersion: 1 });
export const RETRY_ALL = libraryCommand({ type: 'retry', after: 0, limit: 10 });

/** dead-timers-0.5.json has the result, with the change sets in MessagePack. */
export function saveDeadTimers(encode: (value: unknown) => Uint8Array) {
  const Holds = holdsOf(true);
  const machine = Holds.create();
  const exchange = { type: 'exchange', name: 'mail', sequence: 1, leaseMs: 1, ended: [], room: 1 };
  const calls = [
    Holds.call('hold', 'a'),
    Holds.call('hold', 'b'),
    MIGRATE,
    Holds.call('cancel', 1),
    RETRY_ALL,
    libraryCommand({ ...exchange, consumer: 'one' }),
    libraryCommand({ ...exchange, consumer: 'other', kept: [['one', 8]], isPartial: true }),
  ];
  const sets = calls.map((call, at) => {
    const set = machine.record(call, entryAt(at + 1));
    machine.commit(set, entryAt(at + 1));
    return Buffer.from(encode(set)).toString('hex');
  });
  const snapshot = Buffer.concat([...machine.snapshot()]).toString('hex');
  return { sets, snapshot, digest: machine.digest() };
}
