// A machine for the tests of live queries, which counts how often each query runs.
import { defineMachine } from 'coxswain';

export function seatsMachine() {
  const runs = { count: 0, all: 0 };
  const Seats = defineMachine({
    state: () => new Set<string>(),
    commands: {
      hold: (held, seat: string) => held.add(seat).size,
      holdFor(held, { ms, seat }: { seat: string; ms: number }, context) {
        held.add(seat);
        context.after(ms, 'expire', seat);
      },
      release: (held, seat: string) => held.delete(seat),
    },
    timers: { expire: (held, seat: string) => held.delete(seat) },
    queries: {
      count(held) {
        runs.count++;
        return held.size;
      },
      all(held) {
        runs.all++;
        return held;
      },
      isHeld: (held, seat: string) => held.has(seat),
      heldOrFail(held, seat: string) {
        if (!held.has(seat)) throw new Error(`${seat} is free`);
        return true;
      },
    },
  });
  return { runs, Seats };
}

/** Reads a watch in the background. `ended` resolves with its error, if it has one. */
export function valuesOf<T>(watch: AsyncIterable<T>) {
  const values: T[] = [];
  const read = async () => {
    for await (const value of watch) values.push(value);
  };
  return { values, ended: read().catch((error: Error) => error) };
}
